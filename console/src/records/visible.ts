/** A piece of a text: either characters that only show themselves, or one that acts on what is around it. */
export interface Piece {
  text: string;
  /** Set for a character that is not drawn as itself: its number, as `U+202E`. */
  code?: string;
}

/**
 * Characters that are invisible or change how others are drawn: controls, and all of Unicode's format characters
 * (directions, joiners, marks of byte order, tags), line and paragraph separators, and lone halves of surrogates.
 * `\n` and `\t` count, too, where a text is shown in one line.
 */
const ACTS = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/u;
const ACTS_EACH = new RegExp(ACTS, 'gu');
const JOINERS = '\u200c\u200d';
/** What a joiner belongs to: emoji that become a family or a flag, and letters whose spelling needs it. */
const JOINED = new RegExp(
  '(?:\\p{Extended_Pictographic}[\\ufe0f\\u{1f3fb}-\\u{1f3ff}]?|\\p{M}|[\\p{Script=Arabic}\\p{Script=Syriac}' +
    '\\p{Script=Devanagari}\\p{Script=Bengali}\\p{Script=Malayalam}\\p{Script=Sinhala}])$',
  'u',
);

/**
 * Splits a text so that a page can show every character that acts as a mark of its own. `keep` names those that may
 * act, as line ends where lines are shown.
 */
export function pieces(text: string, keep = ''): Piece[] {
  const found: Piece[] = [];
  let from = 0;
  for (const match of text.matchAll(ACTS_EACH)) {
    const [character] = match;
    if (keep.includes(character)) continue;
    const before = text.slice(Math.max(0, match.index - 4), match.index);
    if (JOINERS.includes(character) && JOINED.test(before)) continue;
    if (match.index > from) found.push({ text: text.slice(from, match.index) });
    found.push({ text: character, code: nameOf(character) });
    from = match.index + character.length;
  }
  if (from < text.length) found.push({ text: text.slice(from) });
  return found;
}

const SHORT: Record<string, string> = { '\n': '⏎', '\r': '␍', '\t': '⇥', '\0': '␀' };

/** What stands in the page for a character that acts. */
export function markOf(piece: Piece): string {
  return SHORT[piece.text] ?? piece.code ?? piece.text;
}

/** For places that take no markup, such as an option or the window's title. */
export const markedText = (text: string) =>
  pieces(text)
    .map(piece => (piece.code ? markOf(piece) : piece.text))
    .join('');

function nameOf(character: string): string {
  return `U+${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`;
}
