import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { approximate, time } from "./format";
import { canvasColors, useTheme } from "./theme";

/** The load of a range at one time. The bounds are in hexadecimal, so they sort like keys. */
export interface Sample {
  time: number;
  start: string;
  end: string;
  start_value: string;
  load: number;
  qps: number;
}

const labelsMax = 8;

/** Divides the key space into bands of equal height, one between each two bounds that occur in the samples. */
function layOut(samples: Sample[]) {
  const names = new Map(samples.map((s) => [s.start, s.start_value]));
  const bounds = [...new Set(samples.flatMap((s) => [s.start, s.end]))].sort();
  const times = [...new Set(samples.map((s) => s.time))].sort((a, b) => a - b);
  const band = new Map(bounds.map((key, i) => [key, i]));
  const column = new Map(times.map((t, i) => [t, i]));
  const cells = samples.map((sample) => ({
    sample,
    x: column.get(sample.time)!,
    top: band.get(sample.start)!,
    bottom: band.get(sample.end)!,
  }));
  const bands = bounds.length - 1;
  const step = Math.ceil(bands / labelsMax);
  const labels = bounds
    .slice(0, -1)
    .flatMap((key, i) => (i % step === 0 && names.has(key) ? [{ text: names.get(key), at: i / bands }] : []));
  return { cells, times, bands, labels, loadMax: samples.reduce((max, s) => Math.max(max, s.load), 0) };
}

/** Shows the load of keys over time. Keys ascend downwards, and time passes to the right. */
export function HeatMap({ samples }: { samples: Sample[] }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const [pointed, setPointed] = useState<Sample>();
  const { cells, times, bands, labels, loadMax } = useMemo(() => layOut(samples), [samples]);
  const color = canvasColors[useTheme()].series[1];

  // The canvas has one pixel for each time and band. The browser scales it.
  useEffect(() => {
    const pen = canvas.current!.getContext("2d")!;
    pen.reset();
    pen.fillStyle = color;
    for (const c of cells) {
      pen.globalAlpha = Math.sqrt(c.sample.load / loadMax); // keeps small loads visible
      pen.fillRect(c.x, c.top, 1, c.bottom - c.top);
    }
  }, [cells, color]);

  const point = (e: PointerEvent) => {
    const box = canvas.current!;
    const x = Math.floor((e.offsetX / box.clientWidth) * times.length);
    const y = (e.offsetY / box.clientHeight) * bands;
    setPointed(cells.find((c) => c.x === x && c.top <= y && y < c.bottom)?.sample);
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
        width={times.length}
        height={bands}
        role="img"
        aria-label="Heat map of the load of keys over time"
        onPointerMove={point}
        onPointerDown={point}
        onPointerLeave={() => setPointed(undefined)}
      />
      <div class="times">
        <span>{time(times[0]).slice(11)}</span>
        <span>{time(times.at(-1)!).slice(11)}</span>
      </div>
      <p class="hint">
        {pointed
          ? `${time(pointed.time).slice(11)}, from ${pointed.start_value}: ${approximate(pointed.load)} ms/s, ${approximate(pointed.qps)} requests/s`
          : `The strongest colour is a load of ${approximate(loadMax)} ms/s. Point at a place for its keys.`}
      </p>
    </div>
  );
}
