import type en from '../en/cost.ts';

const es: typeof en = {
  title: 'Coste',
  hint: 'Una estimación de la factura de la nube para un mes, según el tráfico reciente. No incluye las máquinas.',
  total: 'Al mes',
  window: 'Medido durante',
  zones: 'Zonas',
  noRacks: 'No se incluye el tráfico entre zonas, porque ningún broker tiene broker.rack.',
  unknownZones: percent =>
    `El ${percent} % del tráfico tiene una zona desconocida y se supone repartido por igual.`,
  notRedirected: cost =>
    `Algunos consumidores leen de líderes de otras zonas por ${cost} al mes, porque no consta que su biblioteca vuelva al líder cuando falla una réplica seguidora.`,
  item: 'Concepto',
  quantity: 'Cantidad',
  cost: 'Coste',
  share: 'Proporción',
  items: {
    produce: 'Productores entre zonas (GiB)',
    replication: 'Replicación entre zonas (GiB)',
    fetch: 'Consumidores entre zonas (GiB)',
    disks: 'Discos (GiB)',
    bucket: 'Bucket (GiB)',
    softDelete: 'Soft delete (GiB)',
    bucketWrites: 'Escrituras en el bucket (millones)',
    bucketReads: 'Lecturas del bucket (millones)',
  },
  savings: 'Lo que más ahorraría',
  noSavings: 'Ningún ajuste ahorraría nada con este tráfico',
  upTo: 'Ahorra hasta',
  change: 'Cambio',
  changes: {
    localReads: 'Haz que los consumidores lean en su zona. En los brokers, configura:',
    tiering: 'Usa discos más pequeños y, en los topics grandes, configura:',
    bucketReplication: 'En los topics con mucho tráfico que toleren 0,5 s de latencia, configura:',
    localWrites: 'En los productores Java sin claves, configura:',
    noSoftDelete: 'Si los objetos borrados no necesitan protección, ejecuta:',
  },
  prices: 'Precios',
  pricesHint:
    'Por defecto son los precios de lista de Google Cloud en us-central1, en dólares. La dirección de esta página conserva tus cambios.',
  priceNames: {
    zonePrice: 'GiB entre zonas',
    diskPrice: 'GiB de disco al mes',
    bucketPrice: 'GiB en el bucket al mes',
    writePrice: 'Millón de escrituras',
    readPrice: 'Millón de lecturas',
    softDeleteDays: 'Días de soft delete',
  },
};

export default es;
