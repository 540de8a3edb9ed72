// How one node of a copy gets the pieces of a file from another, which has received and verified it before.
//
// A request names the file's SHA-256, which only the client can have told. The server checks it first, so that a node
// cannot read the other files in the target folder.
//
// Threads: any; both functions block.
#pragma once

#include "channel/channel.hpp"
#include "files/piece_reader.hpp"
#include "files/target_folder.hpp"

namespace p2p {

/// Serves the files that a copy has written to `target`, until the channel closes or a request fails.
[[nodiscard]] Result<void> serve_pieces(Channel& channel, const CopyTarget& target);

/// Gets the bytes that `order`, a message `fetch`, asks for. The caller verifies them. `on_piece` also gets empty pieces
/// while the server is busy. After an error the channel is unusable.
[[nodiscard]] Result<void> fetch_pieces(Channel& channel, const std::string& path, const CopyMessage& order,
                                        const PieceReader::OnPiece& on_piece);

}  // namespace p2p
