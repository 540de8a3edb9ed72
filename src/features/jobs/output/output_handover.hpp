// OutputHandover: the output that this node had stored of jobs that another coordinator has taken over. That one can read from
// the machines only what they still have, so this node sends it everything, and deletes its files only then.
//
// Threads:  the main loop; files are read on the pool.
// Lifetime: the constructor's arguments outlive it.
// Limits:   output that no coordinator takes is deleted after `longest_wait`.
#pragma once

#include <filesystem>
#include <functional>
#include <list>
#include <memory>
#include <string>

#include "base/log/log.hpp"
#include "fleet/leadership.hpp"
#include "jobs/output/job_log.hpp"

namespace p2p {

class OutputHandover {
 public:
  static constexpr std::chrono::days longest_wait{90};

  /// Adds rows of another log to a job of this node. not_found without that job; unavailable: send them again later.
  using Receiver = std::function<Result<void>(const std::string& job, std::string_view rows)>;

  /// `jobs_folder`: the files wait in a subfolder of it.
  OutputHandover(Peers& peers, const Leadership& leadership, Log& log,
                 const std::filesystem::path& jobs_folder, Receiver receive);

  /// Moves the job's log out of the folder of jobs. Blocks.
  [[nodiscard]] Result<void> take(const std::string& job);
  /// Call it once a second.
  void tick();

 private:
  struct Piece {
    std::string job;
    std::filesystem::path file;
    std::shared_ptr<JobLog> log;
    std::uint64_t sent_until = 0, refusals = 0;
    std::size_t keeper = 0;  // among the coordinators
    Instant next_try{};
  };

  void add(const std::filesystem::path& file);
  void send(Piece& piece, const JobLog::Part& part);
  void postpone(Piece& piece, const Error& error);
  void remove(Piece& piece);

  Peers& peers_;
  const Leadership& leadership_;
  Log& log_;
  const std::filesystem::path folder_;
  const Receiver receive_;
  std::list<Piece> pieces_;  // by job and position
  bool is_sending_ = false;
  const std::shared_ptr<const void> alive_ = std::make_shared<int>();
};

}  // namespace p2p
