import type en from '../en/quorum.ts';

const es: typeof en = {
  leads: node => `El controlador ${node} es el controlador activo`,
  leaderless: 'No hay controlador activo',
  rule: (voters, majority) =>
    voters === 1
      ? 'El quórum tiene un votante. Un cambio de metadatos se confirma cuando este lo ha escrito en disco.'
      : `El quórum tiene ${voters} votantes. Un cambio de metadatos se confirma cuando ${majority} lo han escrito en disco.`,
  spare: count =>
    count === 0
      ? 'Ahora no tolera el fallo de ningún votante.'
      : count === 1
        ? 'Ahora tolera el fallo de un votante.'
        : `Ahora tolera el fallo de ${count} votantes.`,
  even: voters => `Usa un número impar de votantes: ${voters} no toleran más fallos que ${voters - 1}.`,
  why: 'Exigir mayoría evita el «split brain»: si la red se divide, como mucho una de las partes puede elegir un líder.',
  alive: 'seguidor',
  missing: 'no disponible',
  leader: 'líder',
  majority: 'mayoría',
  epoch: 'Época del líder',
  highWatermark: 'High watermark',
  lag: 'Lag máximo',
  replicas: 'Votantes y observadores',
  node: 'Nodo',
  role: 'Rol',
  roles: { leader: 'líder', voter: 'votante', observer: 'observador' },
  logEnd: 'Offset final',
  behind: 'Lag',
  heard: 'Último fetch',
};

export default es;
