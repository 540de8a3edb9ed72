// ServiceJournal: writes the log lines of services to systemd's journal with fields (systemd.journal-fields(7)), by which
// `logs --service` finds them again. MESSAGE is the text that stderr would have got.
//
//   P2P_NODE, P2P_SERVICE   whose line it is. The journal indexes them, so other services do not slow a search.
//   P2P_LINE                "RUN SEQUENCE NUMBER JSON". NUMBER counts the service's lines in this run of the node, so a
//                           reader notices those that were lost, whoever dropped them.
//
// Threads: any. `write` never waits: what journald does not take at once is sent by a thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

#include "base/files/unique_fd.hpp"
#include "base/log/log_line.hpp"
#include "base/threads/work_thread.hpp"

namespace p2p {

/// The value of P2P_LINE.
struct JournalledLine {
  static constexpr std::size_t max_bytes =
      std::size_t{128} * 1024;  ///< of a whole entry, which is one datagram

  std::uint64_t run = 0;     ///< the start of the node, in milliseconds since 1970
  std::uint64_t number = 0;  ///< from 1; 0: not counted
  LogLine line;

  [[nodiscard]] std::string text() const;
  [[nodiscard]] static std::optional<JournalledLine> read(std::string_view text);
};

/// The newest line of a service in this run of the node.
struct LastServiceLine {
  std::uint64_t number = 0, sequence = 0;
  WallTime time{};
};
using LastServiceLines = std::map<std::string, LastServiceLine>;

class ServiceJournal {
 public:
  /// Entries that wait for journald. Further ones are dropped. Fewer than the log's ring has, where readers find them.
  static constexpr std::size_t max_waiting = 8000, max_waiting_bytes = std::size_t{8} * 1024 * 1024;

  /// `folder` has journald's sockets.
  ServiceJournal(std::string folder, std::string node, std::uint64_t run);
  ServiceJournal(const ServiceJournal&) = delete;
  ServiceJournal& operator=(const ServiceJournal&) = delete;
  /// Waits up to a second for journald to take the rest.
  ~ServiceJournal();

  /// False if the line is not of a service, or cannot be sent. Then it belongs on stderr.
  [[nodiscard]] bool write(const LogLine& line, std::string_view message);

  /// By these, a reader notices that the journal lacks a service's last lines.
  [[nodiscard]] LastServiceLines last_lines() const;
  /// The unit's LogNamespace=; empty: none.
  [[nodiscard]] std::string journal_namespace() const;
  [[nodiscard]] std::uint64_t dropped() const noexcept { return dropped_.load(std::memory_order_relaxed); }

 private:
  [[nodiscard]] std::uint64_t count_line_of(const std::string& service, const LogLine& line);
  [[nodiscard]] int send(std::string_view entry, int flags) const;
  void hold(const std::string& service, std::string entry);
  void send_waiting();

  const std::string folder_, node_;
  const std::uint64_t run_;
  const UniqueFd socket_;
  std::atomic<std::uint64_t> dropped_{0};
  mutable std::mutex mutex_;  // guards all below
  LastServiceLines counts_;
  std::deque<std::string> waiting_;
  std::size_t waiting_bytes_ = 0;
  std::map<std::string, std::string> last_of_overflow_;  // by service; its number tells readers of the gap
  bool is_closed_ = false;
  std::condition_variable has_sent_all_;
  WorkThread sender_{"journal"};
};

}  // namespace p2p
