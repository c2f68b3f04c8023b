/** Splits a server's log into its entries. OpenBao logs an error of several lines below its entry, indented. */
export function logEntries(log: string): string[] {
  return log.replace(/\n +(?:\| )?/g, " ").split("\n");
}
