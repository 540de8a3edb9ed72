#include "cli/output/one_row.hpp"

#include <fmt/format.h>

#include "cli/command_line/suggestions.hpp"
#include "cli/output/details.hpp"

namespace p2p {

Result<Value> find_row(const ListLayout& layout, const Value& document, std::string_view noun,
                       const std::string& name) {
  const Value& rows = document[layout.member];
  std::vector<std::string> known;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    known.push_back(row_name(layout, rows[i]));
    if (known.back() == name) return rows[i];
  }
  return fail(Errc::not_found, fmt::format("no {} {}", noun, name),
              Value{{"hint", suggest(name, std::move(known), fmt::format("p2p_admin {}", layout.command))}});
}

void print_row(CliContext& cli, const ListLayout& layout, const Value& row) {
  if (cli.output == OutputFormat::table || cli.output == OutputFormat::wide)
    cli.terminal.out(details_text(row, cli.clock.wall(), cli.terminal));
  else if (is_machine_readable(cli.output))
    print_document(cli.terminal, cli.output, row);
  else
    print_list(cli, layout, Value{{std::string(layout.member), Value::array({row})}});
}

Result<int> show_row(CliContext& cli, const ListLayout& layout, const Value& document, std::string_view noun,
                     const std::string& name) {
  const Result<Value> row = find_row(layout, document, noun, name);
  if (!row) return fail(row.error());
  print_row(cli, layout, *row);
  return 0;
}

}  // namespace p2p
