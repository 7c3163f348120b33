import type en from '../en/connections.ts';

const es: typeof en = {
  title: 'Conexiones',
  hint: 'Conexiones abiertas de los clientes, de mayor a menor tráfico y con las de la consola al final. Las tasas se miden en el broker durante dos segundos.',
  search: 'Filtrar conexiones',
  clientId: 'ID de cliente',
  principal: 'Principal',
  software: 'Software',
  address: 'Dirección',
  listener: 'Listener',
  broker: 'Broker',
  opened: 'Abierta',
  requests: 'Solicitudes',
  bytesIn: 'Entrada',
  bytesOut: 'Salida',
  noMatch: 'Ninguna conexión coincide con el filtro',
  cut: (listed, total) => `Solo se muestran y se filtran las ${listed} conexiones más activas de ${total}.`,
};

export default es;
