import { gzipSync } from 'node:zlib';
import type { Plugin } from 'vite';

/** All files together, compressed. */
const BUDGET = 250_000;

/** Fails the build if the console exceeds its size budget. */
export function budget(): Plugin {
  return {
    name: 'budget',
    apply: 'build',
    writeBundle: (_, bundle) => {
      const files = Object.values(bundle).map(it => (it.type === 'chunk' ? it.code : it.source));
      const total = files.reduce((sum, it) => sum + gzipSync(it, { level: 9 }).length, 0);
      const told = `${files.length} files, ${total} bytes compressed, at most ${BUDGET}`;
      if (total > BUDGET) throw new Error(`The console is too large: ${told}`);
      console.log(told);
    },
  };
}
