// The sending end of a copy, in the client or in a task. It offers files ahead, so that none needs a round trip of its own.
//
// A file that grows while it is read is sent as it was when it was opened. One that changes in any other way fails.
//
// Threads: any; it blocks.
#pragma once

#include <deque>
#include <vector>

#include "channel/channel.hpp"
#include "files/copy_listener.hpp"
#include "files/piece_reader.hpp"
#include "files/source_tree.hpp"

namespace p2p {

/// Smaller files always come from the client, because each file from another node costs a round trip.
inline constexpr std::uint64_t min_passed_file = std::uint64_t{16} << 10;

/// Numbers the files of a copy. The first offers can be taken before there is a channel.
class TreeOffers {
 public:
  explicit TreeOffers(const std::vector<CopySource>& sources) : tree_(sources) {}

  /// For the request that opens the channel. Call it at most once, and before `next`.
  [[nodiscard]] std::string first_frames();

  struct Next {
    SourceEntry entry;
    bool is_sent = false;  ///< in the first frames
  };
  /// None at the end.
  [[nodiscard]] std::optional<Next> next();

 private:
  [[nodiscard]] bool read_ahead();

  SourceTree tree_;
  std::deque<Next> ahead_;
  std::uint64_t last_id_ = 0;
};

struct SendOptions {
  std::vector<CopySource> sources;
  bool has_other_source = false;   ///< the receiver can fetch files from another node
  DigestCache* digests = nullptr;  ///< may be null
  int interrupt = -1;              ///< the copy fails with `cancelled` when this is readable
  TreeOffers* offers = nullptr;    ///< of `sources`, if their first frames have been sent
  /// `read` with the path of each file before it is read, and `failed` for each source that is missing from the copy.
  std::function<void(const CopyMessage& result)> on_source = [](const CopyMessage&) {};
};

/// Succeeds when the receiver has confirmed the end, even if some files have failed: `listener` gets those.
[[nodiscard]] Result<void> send_tree(Channel& channel, const SendOptions& options,
                                     const CopyListener& listener);

}  // namespace p2p
