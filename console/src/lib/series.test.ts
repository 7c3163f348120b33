import { expect, test } from 'vitest';
import { align, latest, spread, withEarlier } from './series.ts';

const series = (node: number, points: [number, number][]) => ({
  name: 'bytesIn',
  unit: 'bytes/s',
  node,
  points,
});

test('points of different clocks share a column', () => {
  const aligned = align(
    [
      series(1, [
        [5010, 1],
        [10_020, 2],
      ]),
      series(2, [
        [4990, 3],
        [9990, 4],
      ]),
    ],
    5000,
  );
  expect(aligned.times).toEqual([5, 10]);
  expect(aligned.values).toEqual([
    [1, 2],
    [3, 4],
  ]);
  expect(latest(aligned)).toEqual([2, 4]);
});

test('a broker that was down leaves a gap, one missing point does not', () => {
  const down = align(
    [
      series(1, [
        [0, 1],
        [5000, 1],
        [20_000, 3],
      ]),
    ],
    5000,
  );
  expect(down.values).toEqual([[1, 1, null, null, 3]]);
  const late = align(
    [
      series(1, [
        [0, 1],
        [10_000, 3],
      ]),
    ],
    5000,
  );
  expect(late.values).toEqual([[1, 2, 3]]);
});

test('there may be nothing to draw', () => {
  expect(align([], 5000)).toEqual({ nodes: [], times: [], values: [] });
});

test('labels keep apart and in order', () => {
  expect(spread([10, 11, 40, 10], 12)).toEqual([10, 34, 46, 22]);
});

test('a broker keeps its line while it is down and after a restart, until the line leaves the time range', () => {
  const at = (node: number, ...times: number[]) =>
    series(
      node,
      times.map(time => [time, 1]),
    );
  const down = withEarlier([at(2, 10, 15)], [at(1, 5, 10), at(2, 5, 10)], 10);
  expect(down).toEqual([at(1, 10), at(2, 10, 15)]);
  expect(withEarlier([at(1, 20)], down, 10)[0]).toEqual(at(1, 10, 20));
  expect(withEarlier([at(2, 15)], down, 15)).toEqual([at(2, 15)]);
});
