// Joins an accepted stream with a socket or with another stream. Bytes pass in both directions as fast as the slower side
// takes them, each direction ends by itself, and a failure on one side breaks the other.
//
// Threads:  the loop's.
// Lifetime: they live as long as their streams. `token` is kept until then.
#pragma once

#include <memory>

#include "base/files/unique_fd.hpp"
#include "net/loop/loop.hpp"
#include "net/sockets/stream_socket.hpp"
#include "tunnel/multiplexer.hpp"

namespace p2p {

void join_socket(Loop& loop, const StreamPtr& stream, StreamSocket socket,
                 std::shared_ptr<const void> token = {});
/// Returns the socket that leads to the stream.
[[nodiscard]] Result<UniqueFd> socket_for(Loop& loop, const StreamPtr& stream);
/// The same without the two file descriptors.
[[nodiscard]] StreamSocket memory_socket_for(Loop& loop, const StreamPtr& stream);
/// `count` gets the number of bytes that pass.
void join_streams(const StreamPtr& first, const StreamPtr& second,
                  const std::function<void(std::size_t)>& count,
                  const std::shared_ptr<const void>& token = {});

}  // namespace p2p
