/** The name and version of a chart. */
export interface ChartId {
  readonly name: string;
  readonly version: string;
}

/** The first version of the official chart whose defaults are OpenBao 2.7 and PebbleDB. */
export const PEBBLEDB_CHART = "0.30";

/** Where the chart mounts the data volume. */
export const DATA_PATH = "/openbao/data";
