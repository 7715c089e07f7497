import { useEffect, useState } from "preact/hooks";
import { Stored, useStored } from "./api";

type Theme = "light" | "dark";

/** The user's choice. Without one, the console follows the system. */
export const chosenTheme = new Stored<Theme>("theme");

const systemIsDark = matchMedia("(prefers-color-scheme: dark)");

export function useTheme(): Theme {
  const [dark, setDark] = useState(systemIsDark.matches);
  useEffect(() => {
    const update = () => setDark(systemIsDark.matches);
    systemIsDark.addEventListener("change", update);
    return () => systemIsDark.removeEventListener("change", update);
  }, []);
  return useStored(chosenTheme) ?? (dark ? "dark" : "light");
}

/** The colours for drawing on a canvas, which cannot use the variables of style.css. */
export const canvasColors = {
  light: {
    text: "#5b6577",
    grid: "#e9ecf2",
    series: ["#2f5fe0", "#d9730d", "#0f9477", "#b4409c", "#7a5af0", "#8a7a10", "#d0364a", "#3a8fb0"],
  },
  dark: {
    text: "#9aa5b8",
    grid: "#262d3b",
    series: ["#7ba2ff", "#f5a455", "#45cfae", "#e987d5", "#b09cff", "#d3c45a", "#ff8593", "#6cc5e8"],
  },
};
