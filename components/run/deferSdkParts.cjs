// Pulumi's SDK loads the TypeScript compiler and npm's installer at every start, which takes about a second.
// It needs them only to serialise functions for dynamic providers, and this program has none. So the two
// modules that load them are replaced by functions that load the real module when they are first called.
const Module = require("node:module");

/** The deferred modules, each with the functions that the rest of the SDK takes from it. */
const DEFERRED = {
  "@pulumi/pulumi/runtime/closure/serializeClosure": ["serializeFunction", "serializeFunctionAsync"],
  "@pulumi/pulumi/runtime/closure/codePaths": ["computeCodePaths"],
};

/** Must be called before the SDK's main module is loaded. It has no effect afterwards. */
function deferSdkParts() {
  for (const [name, functions] of Object.entries(DEFERRED)) {
    const file = findModule(name);
    if (file === undefined || require.cache[file] !== undefined) continue;
    const placeholder = Object.assign(new Module(file), { filename: file, loaded: true });
    const load = () => {
      if (require.cache[file] === placeholder) delete require.cache[file];
      return require(file);
    };
    for (const one of functions) placeholder.exports[one] = (...args) => load()[one](...args);
    require.cache[file] = placeholder;
  }
}

/** Returns undefined if the installed SDK has no such module. The SDK is then loaded as it is. */
function findModule(name) {
  try {
    return require.resolve(name);
  } catch {
    return undefined;
  }
}

module.exports = { deferSdkParts };
