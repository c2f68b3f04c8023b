import assert from "node:assert/strict";
import { renderSvg } from "../../docs/generate/recording/animatedSvg.ts";
import { replay } from "../../docs/generate/recording/frames.ts";
import { hideFolder, readChunks, type Chunk } from "../../docs/generate/recording/scriptLog.ts";

const HEADER = 'Script started on 2026-01-01 00:00:00+00:00 [COLUMNS="80" LINES="30"]\n';
const OUTPUT = Buffer.from(`${HEADER}one two\nScript done\n`);
const plain = (chunks: readonly Chunk[]) => chunks.map(({ seconds, bytes }) => [seconds, String(bytes)]);
const framesOf = (...chunks: (readonly [seconds: number, text: string])[]) =>
  replay(chunks.map(([seconds, text]) => ({ seconds, bytes: Buffer.from(text) })));

describe("npm run recording", () => {
  it("reads both timing formats of the program script, and drops that program's first and last line", () => {
    for (const timing of ["0.5 4\n2.0 3\n", "H 0.0 TERM xterm\nO 0.5 4\nI 1.0 1\nO 1.0 3\n"])
      assert.deepEqual(plain(readChunks(OUTPUT, timing)), [
        [0.5, "one "],
        [2.5, "two"],
      ]);
  });

  it("can start the replay at a given text in the middle of a chunk of output", () => {
    assert.deepEqual(plain(readChunks(OUTPUT, "0.5 4\n2.0 3\n", "wo")), [[2.5, "wo"]]);
  });

  it("hides a given folder by making the paths below it relative", () => {
    const chunks = [{ seconds: 1, bytes: Buffer.from("in /home/zoë/move/a.snap") }];
    assert.deepEqual(plain(hideFolder(chunks, "/home/zoë/move")), [[1, "in a.snap"]]);
  });

  it("refuses a recording with a wrong header, width or timing, or without the start text", () => {
    assert.throws(() => readChunks(Buffer.from("one\n"), "0.5 4\n"), /not written by script/);
    assert.throws(() => readChunks(Buffer.from(HEADER.replace("80", "100")), ""), /has 100 columns/);
    assert.throws(() => readChunks(OUTPUT, "0.5 400\n"), /shorter than/);
    assert.throws(() => readChunks(OUTPUT, "0.5 four\n"), /does not write: 0.5 four/);
    assert.throws(() => readChunks(OUTPUT, ""), /lists no output/);
    assert.throws(() => readChunks(OUTPUT, "0.5 4\n", "three"), /does not contain "three"/);
  });

  it("leaves out most redraws of a progress line", async () => {
    const ticks = Array.from({ length: 10 }, (_, second) => [second, `\r\x1b[2K${second} s`] as const);
    const frames = await framesOf(...ticks, [10, "\r\x1b[2Kok\r\n"]);
    assert.deepEqual(
      frames.map(({ text }) => text),
      ["0 s", "6 s", "ok"],
    );
  });

  it("shortens a long wait in the animation, says so, and shows the real time", async () => {
    const svg = renderSvg(await framesOf([5, "wait"], [605, "\rdone"]));
    for (const part of [
      "animation:6.3s",
      "Waits are shortened.",
      "real time 10:00",
      "@keyframes f0-1{0%{opacity:1}4.76%,to{opacity:0}}",
      '<g style="animation-name:f0-1" opacity="0"><text y="14">wait</text></g>',
      '<g style="animation-name:f1-2"><text y="14">done</text></g>',
    ])
      assert.ok(svg.includes(part), `${part}\n${svg}`);
  });

  it("shows the top of a long output before it scrolls to the end", async () => {
    const svg = renderSvg(await framesOf([0, "line\r\n".repeat(65)]));
    assert.match(svg, /animation:12\.0s/);
    assert.ok(svg.includes("20.83%{transform:translateY(0px)}50%{transform:translateY(-630px)}"), svg);
  });

  it("escapes text for the SVG, and keeps its colour", async () => {
    const svg = renderSvg(await framesOf([0, "<script>a && b \x1b[32mok\x1b[39m"]));
    assert.ok(svg.includes('>&lt;script&gt;a &amp;&amp; b <tspan fill="#56d364">ok</tspan></text>'), svg);
  });

  it("refuses output with a path of the recording machine, even if the terminal has wrapped that path", async () => {
    const frames = await framesOf([0, `${"x".repeat(76)} /home/ann/keys`]);
    assert.throws(() => renderSvg(frames), /path of its machine: \/home\/ann\/keys/);
  });
});
