import { dataDirectory } from "../data-directory.ts";
import { isDataDirectory } from "../recognize-data.ts";
import { Reserve } from "./reserve.ts";

/** With less than this, it is not worth trying to open a database. */
const LEAST_ROOM = { bytes: 1024 * 1024, inodes: 8 };

/**
 * For a member that its disk has stopped: gives up the reserve, and resolves to whether something
 * can be written now. False while the data is not there, so that a volume can be unmounted and
 * repaired without the node starting afresh in the empty mount point.
 */
export async function makeWritable(root: string): Promise<boolean> {
  const reserve = new Reserve(dataDirectory(root));
  try {
    if (!isDataDirectory(root)) return false;
    await reserve.release();
    const hasRoom = await reserve.grow(LEAST_ROOM);
    await reserve.release();
    return hasRoom;
  } catch {
    return false;
  }
}
