import type en from '../en/configs.ts';

const es: typeof en = {
  title: 'Configuración',
  filter: 'Filtrar la configuración',
  onlyChanged: 'Solo valores modificados',
  key: 'Clave',
  value: 'Valor',
  source: 'Origen',
  actions: 'Acciones',
  secret: 'confidencial',
  notSet: 'sin fijar',
  unlimited: 'sin límite',
  ignored: 'sin efecto',
  edit: 'Editar',
  scope: 'Aplicar a',
  units: 'Las duraciones y los tamaños admiten unidades, como 7d, 1h30m o 1GiB.',
  reset: 'Restablecer el valor por defecto',
  save: 'Guardar',
  saved: name => `Se ha cambiado ${name}`,
  deletesRecords: 'Este cambio borrará registros',
  deletionUnknown: 'No se sabe si este cambio borrará registros',
  deletions: {
    olderThan: age => `Registros con más de ${age} de antigüedad`,
    beyondSize: size => `Los registros más antiguos de las particiones de más de ${size}`,
    compaction: () => 'Registros cuya clave tiene un registro más reciente',
    tombstones: age => `Tombstones con más de ${age} de antigüedad`,
    remote: () => 'Registros que solo están en el almacenamiento por niveles',
  },
  inheritingTopics: 'todos los topics que heredan este valor',
  noMatch: 'Ninguna clave coincide',
  sources: {
    DEFAULT_CONFIG: 'por defecto',
    DYNAMIC_TOPIC_CONFIG: 'valor del topic',
    DYNAMIC_GROUP_CONFIG: 'valor del grupo',
    STATIC_BROKER_CONFIG: 'server.properties',
    DYNAMIC_BROKER_CONFIG: 'valor del broker',
    DYNAMIC_DEFAULT_BROKER_CONFIG: 'valor del clúster',
    DYNAMIC_BROKER_LOGGER_CONFIG: 'nivel de log',
  },
};

export default es;
