import * as grpc from "@grpc/grpc-js";
import { EngineClient } from "@pulumi/pulumi/proto/engine_grpc_pb.js";
import { LogRequest, LogSeverity } from "@pulumi/pulumi/proto/engine_pb.js";

/** A gRPC client for the Pulumi engine that started this plugin. */
export class Engine {
  private readonly client: EngineClient;
  private lastLine: Promise<void> = Promise.resolve();

  /** @param address host:port, the plugin's last argument. */
  constructor(address: string) {
    this.client = new EngineClient(address, grpc.credentials.createInsecure(), {
      // Disable the idle timeout, because `onGone` could mistake an idle connection for an engine that has
      // exited.
      "grpc.client_idle_timeout_ms": 2 ** 31 - 1,
    });
  }

  /** Shows a status line next to the resource in Pulumi's display. Lines are sent in order. */
  logStatus(urn: string, message: string): void {
    const request = new LogRequest();
    request.setSeverity(LogSeverity.INFO);
    request.setUrn(urn);
    request.setMessage(message);
    request.setEphemeral(true);
    this.lastLine = this.lastLine.then(
      () => new Promise((resolve) => this.client.log(request, () => resolve())),
    );
  }

  /** Resolves when every status line so far has been delivered to the engine or has failed. */
  async flush(): Promise<void> {
    await this.lastLine;
  }

  /**
   * Calls `callback` once when the engine has exited, which is detected by its address no longer accepting
   * connections.
   */
  onGone(callback: () => void): void {
    const channel = this.client.getChannel();
    const watch = (): void => {
      const state = channel.getConnectivityState(true);
      if (state === grpc.connectivityState.TRANSIENT_FAILURE || state === grpc.connectivityState.SHUTDOWN) {
        callback();
        return;
      }
      channel.watchConnectivityState(state, Infinity, watch);
    };
    watch();
  }
}
