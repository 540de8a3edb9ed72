#include "cli/commands/jobs/job_groups.hpp"

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include <fmt/format.h>
#include <unistd.h>

#include "base/files/file_io.hpp"
#include "cli/commands/jobs/job_summary.hpp"
#include "cli/output/cells.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_in_memory = std::size_t{64} << 10;  // bytes for each node
constexpr std::string_view spool_name = "the temporary file of --group";

}  // namespace

void JobGroups::add(const std::string& node, std::string_view text) {
  Output& output = outputs_[node];
  output.hash.add(text);
  output.rest += text;
  if (output.rest.size() < max_in_memory) return;
  if (!error_)
    if (auto spooled = spool(output); !spooled) error_ = spooled.error();
  output.rest.clear();
}

Result<void> JobGroups::spool(Output& output) {
  if (!file_) {
    std::error_code ignored;
    std::string path = std::filesystem::temp_directory_path(ignored) / "p2p_admin-XXXXXX";
    file_ = UniqueFd(::mkstemp(path.data()));
    if (!file_ || ::unlink(path.c_str()) != 0) return system_failure(spool_name, "create");
  }
  if (auto written = write_all(file_.get(), output.rest, spool_name); !written) return written;
  output.spooled.push_back({std::exchange(file_size_, file_size_ + output.rest.size()), output.rest.size()});
  return {};
}

void JobGroups::print_output(const Output& output, Terminal& terminal) {
  if (output.spooled.empty() && output.rest.empty()) return terminal.out("(no output)\n");
  for (const Extent& extent : output.spooled) {
    const Result<std::string> text = read_at(file_.get(), extent.offset, extent.size, spool_name);
    if (text)
      terminal.out(*text);
    else
      error_ = text.error();
  }
  terminal.out(output.rest);
}

Result<void> JobGroups::print(const Value& job, Terminal& terminal) {
  std::map<Digest, std::vector<std::string>> by_hash;
  const Value& nodes = job["nodes"];
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const std::string node = cell_text(nodes[i]["node_id"]);
    if (!outputs_.contains(node) && nodes[i]["status"] != Value("done")) continue;  // the summary names it
    by_hash[outputs_[node].hash.finish()].push_back(node);
  }
  std::vector<std::vector<std::string>> groups;
  groups.reserve(by_hash.size());
  for (auto& [hash, names] : by_hash) groups.push_back(std::move(names));
  std::ranges::sort(groups, [](const auto& a, const auto& b) {
    return a.size() == b.size() ? a < b : a.size() > b.size();
  });
  for (const std::vector<std::string>& names : groups) {
    constexpr std::size_t max_named_on_terminal = 20;
    const std::string head =
        fmt::format("{}: {}", quantity(names.size(), "node"),
                    names_text(names, terminal.info().out_is_terminal ? max_named_on_terminal : all_names));
    terminal.out(terminal.paint_out(Colour::bold, head) + '\n');
    print_output(outputs_[names.front()], terminal);
  }
  if (error_) return fail(*error_);
  return {};
}

}  // namespace p2p
