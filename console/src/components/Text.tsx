import type { ReactNode } from 'react';
import { markOf, pieces } from '../records/visible.ts';

/**
 * A user's text. Characters that are invisible or turn the writing round are shown as marks, so that two names that
 * differ also look different. `keep` names those that may act, as line ends.
 */
export function Text({ of, keep }: { of: string; keep?: string }) {
  return (
    <bdi>
      {pieces(of, keep).map((piece, index) =>
        piece.code ? (
          // biome-ignore lint/suspicious/noArrayIndexKey: pieces have no other name and never move
          <span key={index} className="acting" title={piece.code}>
            {markOf(piece)}
          </span>
        ) : (
          piece.text
        ),
      )}
    </bdi>
  );
}

/** Shared components pass their content through this, because any string may contain a user's text. */
export function marked(content: ReactNode, keep = ''): ReactNode {
  const hasMarks = typeof content === 'string' && pieces(content, keep).some(piece => piece.code);
  return hasMarks ? <Text of={content} keep={keep} /> : content;
}
