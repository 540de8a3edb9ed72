// The tasks that read and write a service's data folder. They run under its account. docs/protocol/channels.md has their messages
// to the client, and data_transfer.hpp their requests to the node.
#pragma once

#include "channel/task.hpp"

namespace p2p {

int serve_backup(TaskContext& task);
int serve_restore(TaskContext& task);
/// The dry run of a restore. It runs under the node's account.
int serve_archive_verification(TaskContext& task);
/// Settles an interrupted restore, and sends {"completed": BOOLEAN} or an error.
int serve_restore_recovery(TaskContext& task);

}  // namespace p2p
