// Draws a terminal's screens as an SVG that is animated by CSS alone, because an <img> runs no scripts. Each
// line is drawn once, on a sheet that scrolls. Without animations, the picture shows the last screen.
import { isQuestion, ROWS, type Frame, type Span } from "./frames.ts";
import { COLUMNS } from "./scriptLog.ts";

const LINE_HEIGHT = 18;
const MARGIN = 14;
const BAR_HEIGHT = 30;
/** A character of a monospace font of 14 px is at most 8.5 px wide. */
const WIDTH = COLUMNS * 8.5 + 2 * MARGIN;
const HEIGHT = BAR_HEIGHT + ROWS * LINE_HEIGHT + 2 * MARGIN;
const COLOURS = ["#8b949e", "#ff7b72", "#56d364", "#e3b341", "#79c0ff", "#d2a8ff", "#56d4dd", "#ffffff"];
/**
 * How long a screen is shown, however long it really lasted. Scrolling adds `line` for each line, and first
 * waits for `page` if it moves the whole screen away.
 */
const SECONDS = { screen: 0.3, question: 3, last: 6, line: 0.1, page: 2.5 };
const LABEL = "A recorded migration. Waits are shortened.";

/** SVG elements, and the frames that show them: from `first` until before `end`. */
interface Shown {
  readonly first: number;
  end: number;
  readonly element: string;
}

/** @throws Error if a screen shows a path in a home folder or a temporary folder */
export function renderSvg(frames: readonly Frame[]): string {
  for (const { text } of frames) {
    const [path] = /(?<![\w.~-])\/(?:home|Users|root|tmp|var\/folders)\/\S*/.exec(text) ?? [];
    if (path !== undefined) throw new Error(`The recording shows a path of its machine: ${path}`);
  }
  const tops = frames.map(({ lines }) => Math.max(0, lines.length - ROWS));
  const distances = tops.map((top, index) => Math.abs(top - (tops[index - 1] ?? 0)));
  const pauses = distances.map((lines) => (lines >= ROWS ? SECONDS.page : 0));
  const scrolling = distances.map((lines, index) => pauses[index]! + lines * SECONDS.line);
  const starts = [0];
  for (const [index, frame] of frames.entries()) {
    const kind = index === frames.length - 1 ? "last" : isQuestion(frame) ? "question" : "screen";
    starts.push(starts[index]! + scrolling[index]! + SECONDS[kind]);
  }
  const total = starts.at(-1)!;
  const percent = (seconds: number): string => `${Number(((100 * seconds) / total).toFixed(2))}%`;
  const scrolledTo = (top = 0): string => `transform:translateY(${-top * LINE_HEIGHT}px)`;
  const scrolls = tops.map((top, index) =>
    scrolling[index] === 0
      ? ""
      : `${percent(starts[index]! + pauses[index]!)}{${scrolledTo(tops[index - 1])}}${percent(starts[index]! + scrolling[index]!)}{${scrolledTo(top)}}`,
  );

  const keyframes = new Map<string, string>();
  const draw = ({ first, end, element }: Shown): string => {
    const name = `f${first}-${end}`;
    const isLast = end === frames.length;
    const before = first === 0 ? "" : "0%{opacity:0}";
    const after = isLast ? "to{opacity:1}" : `${percent(starts[end]!)},to{opacity:0}`;
    keyframes.set(name, `@keyframes ${name}{${before}${percent(starts[first]!)}{opacity:1}${after}}`);
    return `<g style="animation-name:${name}"${isLast ? "" : ' opacity="0"'}>${element}</g>`;
  };
  const sheet = findShown(frames.map(({ lines }) => lines.map(renderLine))).map(draw);
  const clocks = findShown(frames.map(({ seconds }) => [renderClock(seconds)])).map(draw);

  return `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${HEIGHT}" viewBox="0 0 ${WIDTH} ${HEIGHT}" xml:space="preserve" font-family="Menlo,Consolas,'DejaVu Sans Mono',monospace" font-size="14" fill="#e6edf3">
<title>${LABEL}</title>
<style>
text{white-space:pre}
g{animation:${total.toFixed(1)}s step-end infinite}
#sheet{animation-name:scroll;animation-timing-function:linear}
@media (prefers-reduced-motion:reduce){g{animation:none!important}}
@keyframes scroll{0%{${scrolledTo()}}${scrolls.join("")}to{${scrolledTo(tops.at(-1))}}}
${[...keyframes.values()].join("\n")}
</style>
<rect width="${WIDTH}" height="${HEIGHT}" rx="6" fill="#0d1117"/>
<path d="M0 ${BAR_HEIGHT}H${WIDTH}" stroke="#30363d"/>
<text x="${MARGIN}" y="20" fill="${COLOURS[0]}">${LABEL}</text>
${clocks.join("\n")}
<svg x="${MARGIN}" y="${BAR_HEIGHT + MARGIN}" width="${WIDTH - MARGIN}" height="${ROWS * LINE_HEIGHT}">
<g id="sheet" transform="translate(0 ${-tops.at(-1)! * LINE_HEIGHT})">
${sheet.join("\n")}
</g>
</svg>
</svg>
`;
}

/** Takes the elements of each frame, and returns each element once for as long as it stays. */
function findShown(frames: readonly (readonly string[])[]): Shown[] {
  const shown: Shown[] = [];
  const latest = new Map<string, Shown>();
  for (const [index, elements] of frames.entries())
    for (const element of elements.filter(Boolean)) {
      const known = latest.get(element);
      if (known?.end === index) known.end++;
      else {
        shown.push({ first: index, end: index + 1, element });
        latest.set(element, shown.at(-1)!);
      }
    }
  return shown;
}

function renderLine(spans: readonly Span[], row: number): string {
  const parts = spans.map(({ text, colour, isBold }) => {
    const escaped = text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;");
    const look =
      (colour === undefined ? "" : ` fill="${COLOURS[colour]}"`) + (isBold ? ' font-weight="bold"' : "");
    return look === "" ? escaped : `<tspan${look}>${escaped}</tspan>`;
  });
  return parts.length === 0 ? "" : `<text y="${row * LINE_HEIGHT + 14}">${parts.join("")}</text>`;
}

function renderClock(seconds: number): string {
  const time = `${Math.floor(seconds / 60)}:${String(Math.floor(seconds % 60)).padStart(2, "0")}`;
  return `<text x="${WIDTH - MARGIN}" y="20" text-anchor="end" fill="${COLOURS[0]}">real time ${time}</text>`;
}
