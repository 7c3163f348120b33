import { defineConfig } from 'vitest/config';
import { budget } from './tools/budget.ts';

/** Whose data `npm run dev` shows. By default the first broker of `make run`. */
const broker = process.env.RAUDAL_API ?? 'http://127.0.0.1:9644';

export default defineConfig({
  plugins: [budget()],
  oxc: { jsx: { runtime: 'automatic' } },
  server: { proxy: { '/api': { target: broker, changeOrigin: true } } },
  build: {
    outDir: '../crates/web/dist',
    emptyOutDir: true,
    // `default-src 'self'` refuses data: URLs.
    assetsInlineLimit: 0,
    // A page's chunk and the chunks that it imports are requested together.
    modulePreload: { polyfill: false },
    // With one stylesheet, the cascade does not depend on the order in which pages were opened.
    cssCodeSplit: false,
    target: 'es2023',
    rolldownOptions: {
      // Libraries mark what servers may not render. Ours render nothing.
      onLog: (level, log, report) => log.code !== 'MODULE_LEVEL_DIRECTIVE' && report(level, log),
    },
  },
  test: { include: ['src/**/*.test.ts'], testTimeout: 120_000 },
});
