// The feature `data_archive`: `service backup` and `service restore` (docs/adr/0085-backups-of-a-service.md).
//
//   data_plan            any node     chooses the machine, and says what will happen
//   archive_risks        any node     says what has to be accepted
//   data_transfer        the copy's   stops the copy when the task asks for it, and starts it again
//   unfinished_restores  the copy's   keeps a copy stopped until an interrupted restore has been settled
//   archive_tasks        a task       streams the archive, under the service's account
//   data_writers         a task       notices other users of the data folder
//   restore_folder       a task       exchanges the contents of the data folder
#pragma once

#include "data_archive/data_archive_context.hpp"

namespace p2p {

class Loop;

[[nodiscard]] Installed install_data_archive(DataArchiveContext& node, Loop& loop);

}  // namespace p2p
