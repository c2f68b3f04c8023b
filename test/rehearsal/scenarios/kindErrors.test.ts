import assert from "node:assert/strict";
import { dockerLack, kindFailure } from "../../../rehearsal/scenarios/kindErrors.ts";

describe("the advice after a failed `docker info`", () => {
  const SOCKET = "unix:///var/run/docker.sock";

  for (const server of ["Docker daemon socket", "docker API"])
    it(`is to join the group docker if the ${server} denies access`, () => {
      const lack = dockerLack(
        `permission denied while trying to connect to the ${server} at ${SOCKET}`,
        "linux",
      );
      assert.equal(lack.command, 'sudo usermod -aG docker "$USER"');
      assert.match(lack.what, /log out and in again/);
    });

  it("is to start Docker if the daemon is not running, even if access to another file is denied", () => {
    const output = `open /home/user/.docker/config.json: permission denied\nCannot connect to the Docker daemon at ${SOCKET}.`;
    assert.equal(dockerLack(output, "linux").command, "sudo systemctl start docker");
    assert.equal(dockerLack(output, "darwin").command, "open -a Docker");
  });

  it("quotes Docker's output for any other cause, or says that Docker gave no answer", () => {
    const lack = dockerLack('context "gone": context not found\n', "linux");
    assert.deepEqual([lack.what.includes("context not found"), lack.command], [true, "docker info"]);
    assert.match(dockerLack("\n", "linux").what, /gave no answer/);
  });
});

describe("the message after a failed `kind create`", () => {
  const CREATING = 'Creating cluster "c" ...\n ✓ Preparing nodes\n ✗ Starting control-plane\n';

  it("shows kind's ERROR line and kubeadm's error, without the Go stack or kubeadm's log", () => {
    const error =
      'ERROR: failed to create cluster: failed to init node with kubeadm: command "docker exec c kubeadm init" failed with error: exit status 1';
    const phase = "error execution phase wait-control-plane: the kubelet is not healthy after 4m0s";
    const frames = [
      "k8s.io/kubernetes/cmd/kubeadm/app/cmd/phases/workflow.(*Runner).Run.func1",
      "\tk8s.io/kubernetes/cmd/kubeadm/app/cmd/phases/workflow/runner.go:262",
      "github.com/pkg/errors.Wrap",
      "\tgithub.com/pkg/errors/errors.go:188",
      "runtime.goexit",
      "\truntime/asm_amd64.s:1700",
    ].join("\n");
    const log = "I1226 10:00:00.000000 200 round_trippers.go:560] GET /healthz error: refused\n".repeat(50);
    const output = `${CREATING}${error}\n\nCommand Output: [init] Using Kubernetes\n${log}${phase}\n${`${frames}\n`.repeat(5)}`;
    assert.deepEqual(kindFailure(output), [`  ${error}`, `  ${phase}`]);
  });

  for (const [error, remedy] of [
    [
      'could not find a log line that matches "Reached target .*Multi-User System.*"',
      /max_user_instances=512/,
    ],
    ['failed to pull image "kindest/node": command "docker pull" failed', /could not pull kind's node image/],
    ["command failed\n\nCommand Output: write /var/lib: no space left on device", /docker system df/],
  ] as const)
    it(`has a remedy for the error: ${error.split("\n").at(-1)}`, () =>
      assert.match(kindFailure(`${CREATING}ERROR: failed to create cluster: ${error}\n`).at(-1)!, remedy));

  it("shows the last lines of the output, without control characters, if there is no ERROR line", () =>
    assert.deepEqual(kindFailure("panic: \u001b[2Jbroken\n"), ["  panic: ?[2Jbroken"]));
});
