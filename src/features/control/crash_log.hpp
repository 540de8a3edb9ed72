// CrashLog: the recent crashes and failed starts of the services on this node. They are saved, and stay when a service is
// rolled back or removed, because its owner looks at them afterwards.
//
// Threads: the main loop.
// Limits:  a crash takes up to 8 KiB, and each one rewrites the whole file.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/files/write_queue.hpp"
#include "framework/process_watch.hpp"
#include "model/documents/document.hpp"
#include "state/state_dir.hpp"

namespace p2p {

struct ServiceCrash {
  std::string node_id{};  ///< only in responses
  std::string folder{};
  std::int64_t number = 0;  ///< counts the crashes of the folder, from 1
  WallTime at{};
  std::optional<std::string> package{};
  std::string reason{};
  bool was_starting = false, is_out_of_memory = false;
  std::optional<std::int64_t> exit_status{}, signal{};
  std::vector<std::string> last_lines{};
  UnknownMembers unknown{};
  static const DocumentType document;
};

/// The file, and also what a node reports about one service.
struct CrashList {
  std::vector<ServiceCrash> crashes{};  ///< oldest first
  std::string warning{};                ///< why some are missing, or would be after a restart
  UnknownMembers unknown{};
  static const DocumentType document;
};

class CrashLog {
 public:
  static constexpr std::size_t max_per_service = 20, max_per_node = 200;

  /// `path` is relative to `state`. Without `loop`, it writes at once.
  CrashLog(const StateDir& state, std::string path, Executor* loop);

  void add(ProcessCrash crash, WallTime now);
  /// Repeats a write that has failed. Call it once a second.
  void tick();
  [[nodiscard]] CrashList of(const std::string& folder) const;

 private:
  void load();
  void save();
  void make_room(const std::string& folder);

  const StateDir& state_;
  const std::string path_;
  CrashList file_;
  std::string read_error_, save_error_;
  int ticks_until_retry_ = 0;
  WriteQueue writes_;
};

}  // namespace p2p
