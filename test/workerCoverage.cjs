// For npm run coverage: prepares each of mocha's workers to record its coverage.
if (process.env.MOCHA_WORKER_ID !== undefined) {
  // Mocha sends SIGTERM to a worker that needs more than a second to exit. Without a handler, that ends the worker
  // while V8 is still writing, and its coverage is lost without an error.
  process.on("SIGTERM", () => process.exit());
  // Child processes compile the sources differently, so their positions cannot be merged with the worker's.
  delete process.env.NODE_V8_COVERAGE;
}
