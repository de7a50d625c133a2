/** Builds the web UI. `scripts/build-web.ts` runs this build, checks the sizes and writes compressed copies. */
import { fileURLToPath } from "node:url";
import react from "@vitejs/plugin-react";
import { defineConfig } from "vite";

export default defineConfig({
  root: fileURLToPath(new URL(".", import.meta.url)),
  plugins: [react()],
  build: {
    // These versions support light-dark() and popovers. Older browsers would get untested colors.
    target: ["chrome123", "edge123", "firefox125", "safari17.5"],
    // The server's Content Security Policy allows no inline scripts or styles, and no `data:` fonts.
    assetsInlineLimit: 0,
    manifest: true,
    license: { fileName: "licences.md" },
    reportCompressedSize: false,
  },
  // For development: `npx vite web` proxies these paths to a local server.
  server: { proxy: { "/api": "http://127.0.0.1:8080", "/login": "http://127.0.0.1:8080" } },
});
