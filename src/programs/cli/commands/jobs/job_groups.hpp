// JobGroups: collects the output of each node for --group, and prints identical outputs once.
//
// Outputs are compared by their hashes, and large ones wait in a temporary file, so their size is limited by the disk only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/files/unique_fd.hpp"
#include "base/result.hpp"
#include "base/secrets/digest.hpp"
#include "cli/output/terminal.hpp"

namespace p2p {

class JobGroups {
 public:
  void add(const std::string& node, std::string_view text);
  /// `job`: its document. An error if the temporary file has failed, so that output is missing.
  [[nodiscard]] Result<void> print(const Value& job, Terminal& terminal);

 private:
  struct Extent {
    std::uint64_t offset = 0;
    std::size_t size = 0;
  };
  struct Output {
    Sha256 hash;
    std::vector<Extent> spooled;
    std::string rest;
  };

  [[nodiscard]] Result<void> spool(Output& output);
  void print_output(const Output& output, Terminal& terminal);

  std::map<std::string, Output> outputs_;
  UniqueFd file_;
  std::uint64_t file_size_ = 0;
  std::optional<Error> error_;
};

}  // namespace p2p
