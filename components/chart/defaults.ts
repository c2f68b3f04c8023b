/** Where the chart mounts the data volume. */
export const DATA_PATH = "/openbao/data";
