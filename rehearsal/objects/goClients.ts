// Runs OpenBao's real Go client without a compiler. `bao proxy` sends each request that it receives with that client,
// and so has its connection pool, HTTP/2 with TLS, its timeout, its retries and its one redirect.

/** The Go client's default timeout for a request, with all its retries. */
export const GO_TIMEOUT_MS = 60_000;
const FIRST_PORT = 8100;

/**
 * Starts one proxy for each group of three arguments: its port, its server's URL, and a line for its config. The
 * proxies must outlive the client's last requests, so they ignore the end of the pod, and the client tells them to quit.
 * The proxy's own default is 12 retries, and that of the Go client is 2.
 */
const SCRIPT = `trap '' TERM
export HOME=/tmp BAO_MAX_RETRIES=2 BAO_CACERT="$1"
shift
while [ "$#" -gt 0 ]; do
  cat > "/tmp/$1.hcl" <<END
$3
listener "tcp" {
  address = "127.0.0.1:$1"
  tls_disable = true
  proxy_api { enable_quit = true }
}
END
  BAO_ADDR="$2" bao proxy -log-level=error -config="/tmp/$1.hcl" &
  shift 3
done
wait`;

export interface GoClient {
  /** The client's name in the log and the report. */
  readonly name: string;
  /** HOST:PORT of the Service that it uses. */
  readonly address: string;
  /** Whether it opens a connection for each attempt, unlike a client with the defaults. @default false */
  readonly newConnections?: boolean;
}

export interface GoClients {
  /** An image with `bao` and a shell. */
  readonly image: string;
  readonly clients: readonly GoClient[];
}

/**
 * Returns the command of the container in which the Go clients run.
 * @param caFile the CA of the server's certificate, or undefined for a listener without TLS
 */
export function goClientsCommand({ clients }: GoClients, caFile: string | undefined): string[] {
  const groups = clients.flatMap(({ address, newConnections = false }, at) => [
    String(FIRST_PORT + at),
    `${caFile === undefined ? "http" : "https"}://${address}`,
    newConnections ? 'disable_keep_alives = ["proxying"]' : "",
  ]);
  return ["/bin/sh", "-ec", SCRIPT, "go-clients", caFile ?? "", ...groups];
}

/** Returns the flags with which load/client/main.ts reaches the Go clients in its pod. */
export function goClientFlags({ clients }: GoClients): string[] {
  return clients.map(({ name }, at) => `--go-client=${name}=127.0.0.1:${FIRST_PORT + at}`);
}
