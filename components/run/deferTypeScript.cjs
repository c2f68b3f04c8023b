// Pulumi's SDK loads the TypeScript compiler at its start, in order to serialise functions. This program serialises
// none, and the compiler takes a fifth of the CPU time of a preview. So it is loaded only if something uses it.

/** Call this before `@pulumi/pulumi` is loaded. It has no effect if Pulumi has already loaded the compiler. */
function deferTypeScript() {
  const file = require.resolve("@pulumi/pulumi/typescript-shim");
  const load = () => {
    if (require.cache[file] === placeholder) delete require.cache[file];
    return require(file);
  };
  const placeholder = { id: file, loaded: true, exports: new Proxy({}, { get: (_, name) => load()[name] }) };
  require.cache[file] ??= placeholder;
}

module.exports = { deferTypeScript };
