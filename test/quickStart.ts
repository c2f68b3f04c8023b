// A run of the tests starts thousands of short processes. These settings make each of them cheaper.

/** Returns the environment for a process that runs tests. */
export function quickStartEnv(): NodeJS.ProcessEnv {
  // With this variable, Node parses all certificate authorities at each start. Only npm's downloads need them.
  const { NODE_EXTRA_CA_CERTS: authorities, ...others } = process.env;
  // By default, Pulumi, Helm and bao collect their garbage several times before they begin their work.
  return { GOGC: "400", ...others, DOWNLOAD_EXTRA_CA_CERTS: authorities };
}

/** Returns the environment variables that a test must add when npm downloads packages. */
export function downloadEnv(): NodeJS.ProcessEnv {
  const { DOWNLOAD_EXTRA_CA_CERTS, NODE_EXTRA_CA_CERTS = DOWNLOAD_EXTRA_CA_CERTS } = process.env;
  return { NODE_EXTRA_CA_CERTS };
}
