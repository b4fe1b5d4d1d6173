// Node preloads this file to report, as JSON Lines on descriptor 3, each chunk that the built
// command compiles and each change of V8's flags.
const fs = require('node:fs')
const path = require('node:path')
const v8 = require('node:v8')
const vm = require('node:vm')

const report = (event) => fs.writeSync(3, `${JSON.stringify(event)}\n`)

vm.Script = class extends vm.Script {
  constructor(source, options) {
    super(source, options)
    const cache = this.cachedDataRejected ? 'rejected' : 'accepted'
    report({
      chunk: path.basename(options.filename),
      sourceBytes: source.length,
      cache: options.cachedData === undefined ? 'missing' : cache,
    })
  }
}

const { setFlagsFromString } = v8
v8.setFlagsFromString = (flag) => {
  setFlagsFromString(flag)
  report({ flag })
}

// The user changes only now, because the other user may be unable to read this checkout or Node.
if (process.env.RUN_AS) process.setuid(Number(process.env.RUN_AS))
