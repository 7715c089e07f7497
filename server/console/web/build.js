// Builds the pages into ../static, together with the licences of the libraries that they contain.
import { readFileSync, writeFileSync } from "node:fs";
import { buildSync } from "esbuild";

buildSync({
  entryPoints: { console: "src/main.tsx", style: "src/style.css", index: "src/index.html", icon: "src/icon.svg" },
  outdir: "../static",
  loader: { ".html": "copy", ".svg": "copy" },
  bundle: true,
  minify: true,
  format: "esm",
  target: "es2023",
});

const libraries = Object.keys(JSON.parse(readFileSync("package.json")).dependencies);
writeFileSync(
  "../static/licenses.txt",
  libraries.map((name) => `${name}\n\n${readFileSync(`node_modules/${name}/LICENSE`)}`).join("\n\n"),
);
