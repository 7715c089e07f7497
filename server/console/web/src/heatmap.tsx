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
  qps: number;
}

const labelsMax = 8;
/** The width of a pixel of the canvas, which is that of the shortest samples. */
const pixelSeconds = 10;
/** The lowest load that gets the full colour, in ms/s. Otherwise, the background work of an idle cluster would look hot. */
const hotLoadMin = 2;

/** Divides the key space into bands of equal height, one between each two bounds that occur in the samples. */
function layOut(samples: Sample[]) {
  const names = new Map(samples.map((s) => [s.start, s.start_value]));
  const bounds = [...new Set(samples.flatMap((s) => [s.start, s.end]))].sort();
  const from = samples.reduce((min, s) => Math.min(min, s.time - s.seconds), Infinity);
  const to = samples.reduce((max, s) => Math.max(max, s.time), 0);
  const x = (time: number) => (time - from) / pixelSeconds;
  const band = new Map(bounds.map((key, i) => [key, i]));
  const cells = samples.map((sample) => ({
    sample,
    left: x(sample.time - sample.seconds),
    right: x(sample.time),
    top: band.get(sample.start)!,
    bottom: band.get(sample.end)!,
  }));
  const bands = bounds.length - 1;
  const step = Math.ceil(bands / labelsMax);
  const labels = bounds
    .slice(0, -1)
    .flatMap((key, i) => (i % step === 0 && names.has(key) ? [{ text: names.get(key), at: i / bands }] : []));
  return { cells, from, to, width: x(to), bands, labels, loadMax: samples.reduce((max, s) => Math.max(max, s.load), hotLoadMin) };
}

/** Shows the load of keys over time. Keys ascend downwards, and time passes to the right. */
export function HeatMap({ samples }: { samples: Sample[] }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const [pointed, setPointed] = useState<Sample>();
  const { cells, from, to, width, bands, labels, loadMax } = useMemo(() => layOut(samples), [samples]);
  const color = canvasColors[useTheme()].series[1];

  // The canvas is one pixel high for each band. The browser scales it.
  useEffect(() => {
    const pen = canvas.current!.getContext("2d")!;
    pen.reset();
    pen.fillStyle = color;
    for (const c of cells) {
      pen.globalAlpha = Math.sqrt(c.sample.load / loadMax); // keeps small loads visible
      pen.fillRect(c.left, c.top, c.right - c.left, c.bottom - c.top);
    }
  }, [cells, color]);

  const point = (e: PointerEvent) => {
    const box = canvas.current!;
    const x = (e.offsetX / box.clientWidth) * width;
    const y = (e.offsetY / box.clientHeight) * bands;
    setPointed(cells.find((c) => c.left <= x && x < c.right && c.top <= y && y < c.bottom)?.sample);
  };
  return (
    <div class="heatmap">
      <div class="keys">
        {labels.map((l) => (
          <span style={{ top: `${l.at * 100}%` }}>{l.text}</span>
        ))}
      </div>
      <canvas
        ref={canvas}
        width={width}
        height={bands}
        role="img"
        aria-label="Heat map of the load of keys over time"
        onPointerMove={point}
        onPointerDown={point}
        onPointerLeave={() => setPointed(undefined)}
      />
      <div class="times">
        <span>{time(from).slice(11)}</span>
        <span>{time(to).slice(11)}</span>
      </div>
      <p class="hint">
        {pointed
          ? `${time(pointed.time).slice(11)}, from ${pointed.start_value}: ${approximate(pointed.load)} ms/s, ${approximate(pointed.qps)} requests/s`
          : `The strongest colour is a load of ${approximate(loadMax)} ms/s. Point at a place for its keys.`}
      </p>
    </div>
  );
}
