// DoctorReport: the results of `doctor`, one line per check: ok, warn or FAIL, and how to fix what is wrong.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <p2p/value.hpp>

namespace p2p {

class Terminal;

struct DoctorLine {
  enum class Level { ok, warn, fail };
  Level level = Level::ok;
  std::string check;   ///< "state dir"
  std::string text;    ///< what was found
  std::string repair;  ///< how to fix it, if possible a command; empty when ok
  std::string code{};  ///< if it is from the cluster's list of problems
};

class DoctorReport {
 public:
  void ok(std::string_view check, std::string text);
  void warn(std::string_view check, std::string text, std::string repair, std::string code = {});
  void fail(std::string_view check, std::string text, std::string repair, std::string code = {});

  /// Says that this machine's node comes from the package, so that repairs start nodes with systemctl.
  void set_packaged_role(std::string role) { packaged_role_ = std::move(role); }
  [[nodiscard]] const std::string& packaged_role() const noexcept { return packaged_role_; }
  /// The command that starts a node with this role.
  [[nodiscard]] std::string start_command(const std::string& role) const;

  [[nodiscard]] const std::vector<DoctorLine>& lines() const noexcept { return lines_; }
  [[nodiscard]] std::size_t count(DoctorLine::Level level) const;
  /// {"checks": [{"check", "level", "text", "repair", "code"}], "ok", "warnings", "failures"}
  [[nodiscard]] Value value() const;
  /// As text, with colour if `terminal` has it.
  [[nodiscard]] std::string text(const Terminal& terminal) const;

 private:
  std::vector<DoctorLine> lines_;
  std::string packaged_role_;  // empty: nodes are started by hand
};

}  // namespace p2p
