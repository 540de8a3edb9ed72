#include "cli/commands/doctor/report.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/log/log.hpp"
#include "cli/output/cells.hpp"
#include "cli/output/terminal.hpp"

namespace p2p {
namespace {

constexpr std::size_t check_width = 13;  // the longest is "configuration"

std::string_view level_word(DoctorLine::Level level) {
  return level == DoctorLine::Level::ok ? "ok" : level == DoctorLine::Level::warn ? "warn" : "FAIL";
}

Colour colour_of_level(DoctorLine::Level level) {
  return level == DoctorLine::Level::ok     ? Colour::green
         : level == DoctorLine::Level::warn ? Colour::yellow
                                            : Colour::red;
}

}  // namespace

void DoctorReport::ok(std::string_view check, std::string text) {
  lines_.push_back({DoctorLine::Level::ok, std::string(check), std::move(text), {}});
}
void DoctorReport::warn(std::string_view check, std::string text, std::string repair, std::string code) {
  lines_.push_back(
      {DoctorLine::Level::warn, std::string(check), std::move(text), std::move(repair), std::move(code)});
}
void DoctorReport::fail(std::string_view check, std::string text, std::string repair, std::string code) {
  lines_.push_back(
      {DoctorLine::Level::fail, std::string(check), std::move(text), std::move(repair), std::move(code)});
}

std::string DoctorReport::start_command(const std::string& role) const {
  return (packaged_role_.empty() ? "p2p_admin " : "systemctl start p2p-admin@") + role;
}

std::size_t DoctorReport::count(DoctorLine::Level level) const {
  return static_cast<std::size_t>(
      std::ranges::count_if(lines_, [&](const DoctorLine& line) { return line.level == level; }));
}

Value DoctorReport::value() const {
  Value checks = Value::array();
  for (const DoctorLine& line : lines_) {
    Value row{{"check", line.check},
              {"level", line.level == DoctorLine::Level::fail ? "fail" : level_word(line.level)},
              {"text", line.text}};
    if (!line.repair.empty()) row.set("repair", line.repair);
    if (!line.code.empty()) row.set("code", line.code);
    checks.push_back(std::move(row));
  }
  return Value{{"checks", std::move(checks)},
               {"ok", count(DoctorLine::Level::ok)},
               {"warnings", count(DoctorLine::Level::warn)},
               {"failures", count(DoctorLine::Level::fail)}};
}

std::string DoctorReport::text(const Terminal& terminal) const {
  std::string text;
  for (const DoctorLine& line : lines_) {
    const std::string_view word = level_word(line.level);
    text += terminal.paint_out(colour_of_level(line.level), word) + std::string(6 - word.size(), ' ') +
            fmt::format("{:<{}}  {}\n", line.check, check_width, escape_control(line.text));
    if (!line.repair.empty())
      text += fmt::format("{:<{}}-> {}\n", "", 8 + check_width,
                          escape_control(line.code.empty() ? line.repair : line.repair + "  # " + line.code));
  }
  return text + fmt::format("{} ok, {}, {}\n", count(DoctorLine::Level::ok),
                            quantity(count(DoctorLine::Level::warn), "warning"),
                            quantity(count(DoctorLine::Level::fail), "failure"));
}

}  // namespace p2p
