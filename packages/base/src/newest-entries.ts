/** Adds the entry as the newest one. If the map is then too large, evicts the oldest one. */
export function putNewest<K, V>(map: Map<K, V>, key: K, value: V, sizeMax: number): void {
  map.delete(key);
  map.set(key, value);
  if (map.size > sizeMax) map.delete(map.keys().next().value as K);
}
