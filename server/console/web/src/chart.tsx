import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { time } from "./format";
import { canvasColors, useTheme } from "./theme";

export interface Line {
  name: string;
  /** A value for each of the chart's times. Missing values are gaps. */
  values: (number | null)[];
}

interface Props {
  title: string;
  /** In seconds since 1970, ascending. */
  times: number[];
  lines: Line[];
  format: (value: number | null) => string;
}

const height = 160;

/** A chart of lines over time. The legend shows the values under the pointer, or else the latest ones. */
export function Chart({ title, times, lines, format }: Props) {
  const element = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  const colors = canvasColors[useTheme()];
  const color = (i: number) => colors.series[i % colors.series.length];
  const data: uPlot.AlignedData = [times, ...lines.map((l) => l.values)];

  useEffect(() => {
    const box = element.current!;
    const axis = { stroke: colors.text, font: "11px Inter, system-ui, sans-serif", ticks: { show: false } };
    const options: uPlot.Options = {
      width: box.clientWidth,
      height,
      padding: [10, 8, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false }, sync: { key: "charts" } },
      scales: { y: { range: (_, __, max) => [0, (max || 1) * 1.1] } },
      axes: [
        {
          ...axis,
          size: 24,
          space: 55,
          grid: { show: false },
          values: (_, ticks, __, ___, step) => ticks.map((t) => tickText(t, step)),
        },
        { ...axis, size: 50, grid: { stroke: colors.grid, width: 1 }, values: (_, ticks) => ticks.map(format) },
      ],
      series: [
        {},
        ...lines.map((_, i) => ({
          stroke: color(i),
          width: 1.6,
          fill: lines.length === 1 ? `${color(i)}22` : undefined,
          points: { size: 3, show: false, filter: isolatedPoints },
        })),
      ],
      hooks: { setCursor: [(u) => setPointed(u.cursor.idx ?? null)] },
    };
    const u = (plot.current = new uPlot(options, data, box));
    const resize = new ResizeObserver(() => u.setSize({ width: box.clientWidth, height }));
    resize.observe(box);
    return () => {
      resize.disconnect();
      u.destroy();
    };
  }, [colors, lines.map((l) => l.name).join()]);
  useEffect(() => plot.current?.setData(data), [times, lines]);

  // The last interval may not have been reported yet, so the latest value is one of the last three.
  const shown = (l: Line) => (pointed === null ? (l.values.slice(-3).findLast((v) => v !== null) ?? null) : l.values[pointed]);
  return (
    <figure class="card chart">
      <figcaption>
        <h2>{title}</h2>
        {pointed !== null && <span class="hint">{time(times[pointed])}</span>}
      </figcaption>
      <div ref={element} role="img" aria-label={`Chart: ${title}`} />
      <ul class="legend">
        {lines.map((l, i) => (
          <li>
            <i style={{ background: color(i) }} />
            {l.name} <b>{format(shown(l))}</b>
          </li>
        ))}
      </ul>
    </figure>
  );
}

/** Returns the day or the time of day, depending on the seconds between two ticks. */
function tickText(t: number, step: number) {
  return step >= 86400 ? time(t).slice(5, 10) : time(t).slice(11, 16);
}

/** Returns the indexes of the values between two gaps. They need a dot, because no line shows them. */
function isolatedPoints(u: uPlot, series: number) {
  const v = u.data[series];
  return Array.from(v.keys()).filter((i) => v[i] != null && v[i - 1] == null && v[i + 1] == null);
}
