import type en from '../en/quorum.ts';

const es: typeof en = {
  leads: node => `Lidera el controlador ${node}`,
  leaderless: 'Ningún controlador lidera',
  rule: (voters, majority) =>
    voters === 1
      ? 'Vota un solo controlador, y una decisión vale cuando la ha escrito en disco.'
      : `Votan ${voters} controladores, y una decisión vale cuando ${majority} la han escrito en disco.`,
  spare: count =>
    count === 0
      ? 'Ahora no puede fallar ninguno.'
      : count === 1
        ? 'Ahora puede fallar uno.'
        : `Ahora pueden fallar ${count}.`,
  even: voters => `Un número par ayuda poco: con ${voters} no pueden fallar más que con ${voters - 1}.`,
  why: '¿Por qué la mayoría? Dos grupos que no se ven entre sí nunca pueden tenerla a la vez. Así nunca hay dos líderes.',
  alive: 'sigue',
  missing: 'sin noticias',
  leader: 'lidera',
  majority: 'mayoría',
  epoch: 'Época',
  highWatermark: 'Decidido hasta',
  lag: 'Mayor retraso',
  replicas: 'Controladores y observadores',
  node: 'Nodo',
  role: 'Papel',
  roles: { leader: 'líder', voter: 'votante', observer: 'observador' },
  logEnd: 'Fin del log',
  behind: 'Retraso',
  heard: 'Últimas noticias',
};

export default es;
