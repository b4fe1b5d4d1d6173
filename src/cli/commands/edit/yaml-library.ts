// Re-exports the parts of the `yaml` package that commands load lazily. The package is CommonJS,
// and the build cannot provide the named exports of such a module through `import()`.
export { isCollection, parseAllDocuments } from 'yaml'
