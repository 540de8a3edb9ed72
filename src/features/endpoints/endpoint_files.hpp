// EndpointFiles: keeps the files for proxies equal to the latest list, and saves that list for the node's next start.
//
// Threads: the main loop. `write` uses the pool; `saved` and `create_missing` block, and are for starts.
#pragma once

#include <filesystem>

#include "base/threads/executor.hpp"
#include "endpoints/endpoint_list.hpp"

namespace p2p {

class EndpointFiles {
 public:
  using Done = std::move_only_function<void(const Result<void>&)>;

  /// `changed` runs after a file for proxies has been replaced.
  EndpointFiles(Executor& loop, std::filesystem::path folder, std::function<void()> changed)
      : loop_(loop), folder_(std::move(folder)), changed_(std::move(changed)) {}

  /// Empty if none was saved.
  [[nodiscard]] Result<EndpointList> saved() const;
  void create_missing(const EndpointList& list);
  /// `done` runs when this list or a later one has been written. After a failure, the next call tries again.
  void write(const EndpointList& list, Done done = {});
  /// Why the last write has failed; empty if it has not.
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  void write_next();

  Executor& loop_;
  const std::filesystem::path folder_;
  const std::function<void()> changed_;
  EndpointList wanted_;
  std::optional<EndpointList> written_;
  std::vector<Done> waiting_;
  std::string problem_;
  bool is_writing_ = false;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
