// empty_buffer: empties a std::string or std::vector that is used again, and frees its memory if one large content
// has made it grow. `buffer = {}`, `buffer = std::string()` and `clear()` all keep the memory: a connection that once
// sent 10 MB would hold them as long as it is open.
#pragma once

#include <cstddef>

#include "base/memory/returned_memory.hpp"

namespace p2p {

/// What a buffer may keep for its next content. More would be noticed in a process with thousands of them, less costs
/// an allocation for ordinary contents.
inline constexpr std::size_t max_kept_buffer = std::size_t{64} * 1024;

template <class Buffer>
void empty_buffer(Buffer& buffer, std::size_t keep = max_kept_buffer) noexcept {
  constexpr std::size_t large = std::size_t{256} * 1024;
  const std::size_t size = buffer.capacity() * sizeof(typename Buffer::value_type);
  buffer.clear();
  if (size <= keep) return;
  Buffer().swap(buffer);
  if (size >= large) count_large_buffer_freed();
}

}  // namespace p2p
