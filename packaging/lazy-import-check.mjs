// An esbuild plugin that fails a split build if `import()` loads a CommonJS module. esbuild gives
// such a chunk only a default export, so its named exports would be undefined in the build although
// they exist when the source runs. An ES module that re-exports them can be loaded lazily instead.

export const lazyImportCheck = {
  name: 'lazy-import-check',
  setup(context) {
    context.initialOptions.metafile = true
    context.onEnd(({ metafile }) => {
      const inputs = metafile?.inputs ?? {}
      const isLazyCommonJs = ({ kind, path }) =>
        kind === 'dynamic-import' && inputs[path]?.format === 'cjs'
      const errors = Object.entries(inputs).flatMap(([importer, { imports }]) =>
        imports
          .filter(isLazyCommonJs)
          .map(({ path }) => ({ text: `${importer} loads the CommonJS module ${path} lazily` })),
      )
      return { errors }
    })
  },
}
