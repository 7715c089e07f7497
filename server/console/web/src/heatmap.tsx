import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { approximate, time } from "./format";
import { canvasColors, useTheme } from "./theme";

/** The load of a range in the seconds before a time. The bounds are in hexadecimal, so they sort like keys. */
export interface Sample {
  time: number;
  seconds: number;
  start: string;
  end: string;
  start_value: string;
  load: number;
}

/** The load of a row in one interval, and the sample that adds most to it. */
interface Cell {
  row: number;
  load: number;
  busiest: Sample;
}

/** With more rows, a single hot range would be too thin to see. */
const rowsMax = 48;
const labelsMax = 8;
/** The width of a pixel of the canvas, which is that of the shortest samples. */
const pixelSeconds = 10;
/** The lowest load that gets the full colour, in ms/s. Otherwise, the background work of an idle cluster would look hot. */
const hotLoadMin = 2;

/**
 * Divides the key space into rows. Each row has the same number of the bounds that occur in the samples. A sample that covers
 * several rows shares its load among them.
 */
function layOut(samples: Sample[]) {
  const bounds = [...new Set(samples.flatMap((s) => [s.start, s.end]))].sort();
  const boundsPerRow = Math.ceil((bounds.length - 1) / rowsMax);
  const rows = Math.ceil((bounds.length - 1) / boundsPerRow);
  const position = new Map(bounds.map((key, i) => [key, i / boundsPerRow]));

  const grid = new Map<string, Cell>();
  const names: string[] = []; // of the first key in each row
  for (const s of samples.toSorted((a, b) => position.get(a.start)! - position.get(b.start)!)) {
    const top = Math.floor(position.get(s.start)!);
    const bottom = Math.max(Math.ceil(position.get(s.end)!), top + 1);
    names[top] ??= s.start_value;
    for (let row = top; row < bottom; row++) {
      const cell = grid.get(`${s.time} ${row}`) ?? { row, load: 0, busiest: s };
      cell.load += s.load / (bottom - top);
      if (s.load > cell.busiest.load) cell.busiest = s;
      grid.set(`${s.time} ${row}`, cell);
    }
  }
  const cells = [...grid.values()];
  return {
    cells,
    rows,
    labels: names.flatMap((text, row) => (row % Math.ceil(rows / labelsMax) === 0 ? [{ text, row }] : [])),
    from: samples.reduce((min, s) => Math.min(min, s.time - s.seconds), Infinity),
    to: samples.reduce((max, s) => Math.max(max, s.time), 0),
    loadMax: cells.reduce((max, c) => Math.max(max, c.load), hotLoadMin),
  };
}

/** Shows the load of keys over time. Keys ascend downwards, and time passes to the right. */
export function HeatMap({ samples }: { samples: Sample[] }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const [pointed, setPointed] = useState<Sample>();
  const { cells, rows, labels, from, to, loadMax } = useMemo(() => layOut(samples), [samples]);
  const color = canvasColors[useTheme()].series[1];

  // Each row is one pixel high. The browser scales the canvas.
  useEffect(() => {
    const pen = canvas.current!.getContext("2d")!;
    pen.reset();
    pen.fillStyle = color;
    for (const { row, load, busiest: s } of cells) {
      pen.globalAlpha = Math.sqrt(load / loadMax); // keeps small loads visible
      pen.fillRect((s.time - s.seconds - from) / pixelSeconds, row, s.seconds / pixelSeconds, 1);
    }
  }, [cells, color]);

  const point = (e: PointerEvent) => {
    const box = canvas.current!;
    const at = from + (e.offsetX / box.clientWidth) * (to - from);
    const row = Math.floor((e.offsetY / box.clientHeight) * rows);
    setPointed(cells.find((c) => c.row === row && c.busiest.time - c.busiest.seconds <= at && at < c.busiest.time)?.busiest);
  };
  const clock = (t: number) => time(t).slice(11);
  return (
    <div class="heatmap">
      <div class="keys">
        {labels.map((l) => (
          <span style={{ top: `${(l.row / rows) * 100}%` }}>{l.text}</span>
        ))}
      </div>
      <canvas
        ref={canvas}
        width={(to - from) / pixelSeconds}
        height={rows}
        role="img"
        aria-label="Heat map of the load of keys over time"
        onPointerMove={point}
        onPointerDown={point}
        onPointerLeave={(e) => e.pointerType === "mouse" && setPointed(undefined)}
      />
      <div class="times">
        <span>{clock(from)}</span>
        <span>{clock(to)}</span>
      </div>
      <p class="hint">
        {pointed
          ? `At ${clock(pointed.time)}, the range from ${pointed.start_value} had a load of ${approximate(pointed.load)} ms/s.`
          : `The strongest colour is a load of ${approximate(loadMax)} ms/s. Point at a place to see its busiest range.`}
      </p>
    </div>
  );
}
