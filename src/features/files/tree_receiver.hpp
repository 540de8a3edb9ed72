// The receiving end of a copy, in the client or in a task. It trusts nothing that the sender says.
//
// Threads: any; it blocks.
#pragma once

#include "channel/channel.hpp"
#include "files/copy_listener.hpp"
#include "files/tree_writer.hpp"

namespace p2p {

/// Succeeds when the sender has ended the copy, even if some files have failed. Also after an error, the files that were
/// verified are in place. With a `listener` the results go there, and otherwise to the sender. `other_node`, which may be
/// null, serves pieces (pieces.hpp).
[[nodiscard]] Result<void> receive_tree(Channel& channel, const ReceiveOptions& options,
                                        const CopyListener* listener, Channel* other_node = nullptr);

/// Receives a single file, and passes its pieces on as they arrive. Its SHA-256 is checked at the end.
[[nodiscard]] Result<void> receive_stream(Channel& channel, const PieceReader::OnPiece& on_piece);

}  // namespace p2p
