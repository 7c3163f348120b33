import type en from '../en/charts.ts';

const es: typeof en = {
  span: 'Periodo',
  spans: { 300: '5 minutos', 900: '15 minutos', 3600: '1 hora' },
  brokers: 'Brokers',
  traffic: 'Tráfico',
  speed: 'Latencia',
  copies: 'Replicación',
  machine: 'Recursos',
  names: {
    bytesIn: 'Bytes de entrada',
    bytesOut: 'Bytes de salida',
    recordsIn: 'Registros de entrada',
    requests: 'Peticiones',
    produceP99: 'Produce p99',
    fetchP99: 'Fetch p99',
    partitionsUnderReplicated: 'Particiones subreplicadas',
    connections: 'Conexiones',
    diskUsed: 'Uso de disco',
    memory: 'Memoria',
    cpu: 'CPU',
    isrShrinks: 'Reducciones del ISR',
    elections: 'Elecciones de líder',
  },
  lost: 'Una línea discontinua marca la caída de un broker.',
  none: 'Todavía no hay métricas',
  noneHint: 'Los brokers recogen métricas continuamente. Los primeros valores aparecen en unos segundos.',
};

export default es;
