import type en from '../en/brokers.ts';

const es: typeof en = {
  state: { up: 'activo', down: 'caído', silent: 'inaccesible', draining: 'apagándose' },
  disk: (percent, free) => `Sistema de archivos al ${percent} %, ${free} libres`,
  logs: size => `Logs de particiones: ${size}`,
  id: 'Broker',
  status: 'Estado',
  leads: 'Líderes',
  replicas: 'Réplicas',
  size: 'Tamaño',
  disks: 'Discos',
  address: 'Dirección',
  version: 'Versión',
  rack: 'Rack',
  controller: 'controlador',
  downTitle: 'Este broker está caído',
  downHint:
    'Sus particiones quedan sin líder, salvo que otro broker tenga una réplica sincronizada. Cuando vuelva a arrancar, sus réplicas se pondrán al día. Hasta entonces no se puede consultar su configuración.',
  directory: 'Directorio de logs',
  free: 'Libre',
  all: 'Todos los brokers',
  onlyThis: id => `Solo el broker ${id}`,
  clusterWide: 'Todos los brokers (valor del clúster)',
  overridden: id => `El broker ${id} tiene un valor propio, que tiene prioridad.`,
  history: 'Historial de configuración',
};

export default es;
