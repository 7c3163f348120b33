import { skipSpace } from './fault.ts';

/**
 * JSON as a tree that reads only what is open. Nothing is parsed ahead and nothing is converted, so ten megabytes
 * open at once, numbers keep every digit, and names that occur twice are both there.
 *
 * All functions expect text in which `findFault` found nothing.
 */
export type Kind = 'object' | 'array' | 'string' | 'number' | 'word';

/** Containers with more members than this show them in groups that open by themselves. */
export const GROUP = 1000;

export interface Node {
  /** Tells a row from all others of the same text; it stays the same while rows open and close. */
  id: string;
  depth: number;
  kind: Kind | 'group';
  /** The name in an object (as written, with its quotes), the index in an array, the first index of a group. */
  name: string | number | null;
  start: number;
  end: number;
  /** How many members, and which ones when the node is a group. */
  count: number;
  firstMember: number;
  isOpen: boolean;
  /** For assistive technology: the place among its siblings, from 1, and how many there are. */
  position: number;
  siblings: number;
}

/** Where members are, three numbers each: the name or -1, the value, the end of the value. */
type Members = number[];

export class JsonTree {
  private readonly members = new Map<number, Members>();
  private readonly open = new Set<string>();

  readonly text: string;
  private readonly start: number;
  private readonly end: number;

  constructor(text: string) {
    this.text = text;
    this.start = skipSpace(text, 0);
    this.end = skipValue(text, this.start);
    this.openFirst(100);
  }

  /** What is visible from top to bottom: as many entries as rows, however large the text is. */
  rows(): Node[] {
    const rows: Node[] = [];
    // Nodes that are still to come, the next one last: nested containers need no recursion.
    const ahead = [this.node(this.start, this.end, 0, null, 1, 1)];
    for (let node = ahead.pop(); node; node = ahead.pop()) {
      rows.push(node);
      if (!node.isOpen) continue;
      const inside = this.inside(node);
      for (let at = inside.length - 1; at >= 0; at--) ahead.push(inside[at] as Node);
    }
    return rows;
  }

  toggle(node: Node): void {
    if (node.count === 0) return;
    if (!this.open.delete(node.id)) this.open.add(node.id);
  }

  /** Opens level after level while no more than `most` rows are visible. */
  openFirst(most: number): void {
    for (;;) {
      const rows = this.rows();
      const closed = rows.filter(node => !node.isOpen && node.count > 0 && node.kind !== 'group');
      const more = closed.reduce(
        (sum, { count }) => sum + (count > GROUP ? Math.ceil(count / GROUP) : count),
        0,
      );
      if (closed.length === 0 || rows.length + more > most) break;
      for (const node of closed) this.open.add(node.id);
    }
    // One long list and nothing else: its first level says more than a single closed row.
    const root = this.rows()[0];
    if (root && !root.isOpen && root.count > 0) this.open.add(root.id);
  }

  private inside(parent: Node): Node[] {
    const members = this.membersOf(parent.start);
    const isGrouped = parent.kind !== 'group' && parent.count > GROUP;
    if (isGrouped) {
      const groups = Math.ceil(parent.count / GROUP);
      return Array.from({ length: groups }, (_, index) => this.group(parent, index, groups));
    }
    const nodes: Node[] = [];
    for (let index = 0; index < parent.count; index++) {
      const member = parent.firstMember + index;
      const [name, start, end] = members.slice(member * 3, member * 3 + 3) as [number, number, number];
      const label = name < 0 ? member : this.text.slice(name, skipString(this.text, name));
      nodes.push(this.node(start, end, parent.depth + 1, label, index + 1, parent.count));
    }
    return nodes;
  }

  private group(parent: Node, index: number, siblings: number): Node {
    const id = `${parent.start}/${index}`;
    const firstMember = index * GROUP;
    return {
      ...parent,
      id,
      depth: parent.depth + 1,
      kind: 'group',
      name: firstMember,
      count: Math.min(GROUP, parent.count - firstMember),
      firstMember,
      isOpen: this.open.has(id),
      position: index + 1,
      siblings,
    };
  }

  private node(
    start: number,
    end: number,
    depth: number,
    name: Node['name'],
    position: number,
    siblings: number,
  ): Node {
    const kind = kindAt(this.text, start);
    const count = kind === 'object' || kind === 'array' ? this.membersOf(start).length / 3 : 0;
    const id = String(start);
    return {
      id,
      depth,
      kind,
      name,
      start,
      end,
      count,
      firstMember: 0,
      isOpen: this.open.has(id),
      position,
      siblings,
    };
  }

  private membersOf(start: number): Members {
    let members = this.members.get(start);
    if (!members) {
      members = findMembers(this.text, start);
      this.members.set(start, members);
    }
    return members;
  }
}

/** The members of an object, or the items of an array, whose names are null. Other values have none. */
export function jsonMembers(json: string): { name: string | null; json: string }[] {
  const members = /^[[{]/.test(json) ? findMembers(json, 0) : [];
  return Array.from({ length: members.length / 3 }, (_, index) => {
    const [name, start, end] = members.slice(index * 3, index * 3 + 3) as [number, number, number];
    return {
      name: name < 0 ? null : JSON.parse(json.slice(name, skipString(json, name))),
      json: json.slice(start, end),
    };
  });
}

function kindAt(text: string, at: number): Kind {
  const first = text[at];
  if (first === '{') return 'object';
  if (first === '[') return 'array';
  if (first === '"') return 'string';
  return first === 't' || first === 'f' || first === 'n' ? 'word' : 'number';
}

function findMembers(text: string, start: number): Members {
  const members: Members = [];
  const isObject = text[start] === '{';
  let at = skipSpace(text, start + 1);
  while (text[at] !== '}' && text[at] !== ']') {
    let name = -1;
    if (isObject) {
      name = at;
      at = skipSpace(text, skipSpace(text, skipString(text, at)) + 1);
    }
    const end = skipValue(text, at);
    members.push(name, at, end);
    at = skipSpace(text, end);
    if (text[at] === ',') at = skipSpace(text, at + 1);
  }
  return members;
}

function skipValue(text: string, at: number): number {
  const first = text.charCodeAt(at);
  if (first === 34) return skipString(text, at);
  if (first !== 123 && first !== 91) {
    // A number or a word ends at a comma, a bracket or a space; NaN is the end of the text.
    for (;;) {
      const code = text.charCodeAt(at);
      if (code === 44 || code === 93 || code === 125 || code <= 32 || Number.isNaN(code)) return at;
      at++;
    }
  }
  for (let depth = 0; ; at++) {
    const code = text.charCodeAt(at);
    if (code === 34) at = skipString(text, at) - 1;
    else if (code === 123 || code === 91) depth++;
    else if ((code === 125 || code === 93) && --depth === 0) return at + 1;
  }
}

function skipString(text: string, at: number): number {
  for (at++; text.charCodeAt(at) !== 34; at++) if (text.charCodeAt(at) === 92) at++;
  return at + 1;
}
