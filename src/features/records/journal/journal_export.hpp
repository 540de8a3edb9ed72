// JournalExport: parses the output of `journalctl --output=export` (https://systemd.io/JOURNAL_EXPORT_FORMATS/), in pieces
// of any size. Unlike the JSON format, it lets us skip most of a huge field without holding it in memory. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace p2p {

struct JournalEntry {
  /// Longer messages are cut. Up to 64 entries wait in memory for each reader and node.
  static constexpr std::size_t max_message = std::size_t{16} * 1024;
  static constexpr std::size_t max_field = 512;  ///< of the other fields; a unit's name has at most 255 bytes
  /// The fields to request from journalctl, which always adds the cursor and the time.
  static constexpr std::string_view fields =
      "MESSAGE,PRIORITY,SYSLOG_IDENTIFIER,_COMM,_PID,_UID,_SYSTEMD_UNIT,_SYSTEMD_SLICE,UNIT,"
      "OBJECT_SYSTEMD_UNIT,COREDUMP_UNIT";

  std::string cursor{};
  std::int64_t time = 0;            ///< microseconds since 1970
  std::string message{};            ///< any bytes
  std::uint64_t message_bytes = 0;  ///< before it was cut
  std::optional<int> priority{};    ///< 0 (emerg) to 7 (debug)
  std::string identifier{};
  std::optional<std::int64_t> pid{};
  std::string unit{}, slice{};  ///< of the process that wrote it
  std::string about_unit{};     ///< the unit that systemd or another process of root wrote about
  std::string service_line{};   ///< P2P_LINE (see ServiceJournal), which anyone can set
};

class JournalExport {
 public:
  /// The entries that these bytes complete. Lines that are no fields, such as "-- No entries --", are skipped.
  [[nodiscard]] std::vector<JournalEntry> add(std::string_view bytes);

 private:
  enum class Part { name, text, length, binary, skipped_line };
  /// What an entry says about other units, which counts only if a trusted process wrote it.
  struct Claims {
    std::string by_systemd, by_root, uid, program;
  };

  void read_name(char c, std::vector<JournalEntry>& entries);
  void read_length(char c);
  void keep(std::string_view bytes);
  void end_field();
  void end_entry(std::vector<JournalEntry>& entries);

  Part part_ = Part::name;
  std::string name_, value_;
  std::uint64_t size_ = 0;  // of the value so far, including what was not kept
  std::uint64_t left_ = 0;  // of a binary value
  unsigned length_bytes_ = 0;
  JournalEntry entry_;
  Claims claims_;
};

}  // namespace p2p
