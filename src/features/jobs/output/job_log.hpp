// JobLog: what a job has printed on all of its nodes, as rows in files (model/byte_rows.hpp). A position is a number of bytes since the
// beginning, so reading resumes at any position without an index. When there is too much, the oldest part is removed.
//
// Rows that the disk does not take stay in memory, where readers find them too, until a later `append` can write them.
//
// Threads: any.
#pragma once

#include <cstdint>
#include <filesystem>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace p2p {

class JobLog {
 public:
  static constexpr std::uint64_t piece_bytes = std::uint64_t{4} << 20;
  static constexpr std::uint64_t kept_bytes = std::uint64_t{33} << 20;  ///< 32 MiB of output and its rows
  static constexpr std::size_t max_row_bytes = std::size_t{2} << 20;
  /// The log of a coordinator that takes a job over begins at the next multiple, so that its readers miss nothing.
  static constexpr std::uint64_t positions_per_keeper = std::uint64_t{1} << 40;

  /// `pieces`: where the files begin that are there already, sorted. `known_end`: a position at which a row ends; if the
  /// files end there too, they need not be read.
  JobLog(std::filesystem::path folder, std::string job, std::vector<std::uint64_t> pieces = {},
         std::uint64_t known_end = 0);

  /// `rows`: whole ones; may be empty. Nothing from the position `needed_from` on is removed. After
  /// an error the rows are in memory. `may_use_spare`: on a full disk, the log may begin in one of the SpareFiles.
  [[nodiscard]] Result<void> append(std::string_view rows, std::uint64_t needed_from = UINT64_MAX,
                                    bool may_use_spare = false);

  struct Part {
    std::uint64_t begin = 0;  ///< later than what was asked for when that was removed
    std::string rows;         ///< whole ones
  };
  /// At least one row, from the row that contains the position `after`; empty at the end. `row_begin`: of that row or an
  /// earlier one; the nearer it is, the less has to be searched.
  [[nodiscard]] Result<Part> read(std::uint64_t after, std::uint64_t row_begin = 0) const;

  /// Of the first row that was written.
  [[nodiscard]] std::uint64_t origin() const { return end() / positions_per_keeper * positions_per_keeper; }
  /// Of the oldest row that is kept.
  [[nodiscard]] std::uint64_t begin() const;
  [[nodiscard]] std::uint64_t end() const;
  /// On disk.
  [[nodiscard]] std::uint64_t bytes() const;
  [[nodiscard]] std::size_t unwritten_bytes() const;
  void remove();

  /// The position in the name of a file of `job`: "JOB.POSITION.rows"; none: it is another file.
  [[nodiscard]] static bool parse_name(std::string_view file, std::string& job, std::uint64_t& begin);

 private:
  [[nodiscard]] Result<void> write(std::string_view rows);
  void remove_old_pieces(std::uint64_t needed_from);
  [[nodiscard]] Part read_unwritten(std::uint64_t after) const;
  [[nodiscard]] std::filesystem::path path_of(std::uint64_t begin) const;

  const std::filesystem::path folder_;
  const std::string job_;
  std::mutex writer_mutex_;            // held while files are changed; its holder may read the members below
  mutable std::mutex mutex_;           // protects what follows
  std::vector<std::uint64_t> pieces_;  // where the files begin
  std::uint64_t written_end_ = 0;
  std::string unwritten_;
};

}  // namespace p2p
