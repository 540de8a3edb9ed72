#include "cli/result_printer.hpp"

#include "base/json.hpp"

namespace p2p {

bool ResultPrinter::is_array() const noexcept {
  return output_ == OutputFormat::table || output_ == OutputFormat::wide;
}

bool ResultPrinter::prints_items() const noexcept {
  return is_array() || output_ == OutputFormat::ndjson || output_ == OutputFormat::name;
}

void ResultPrinter::print(const Value& result) {
  if (output_ == OutputFormat::ndjson && result.is_array()) {
    for (const Value& item : result.as_array()) print_document(terminal_, output_, item);
  } else if (output_ == OutputFormat::name) {
    const Value list = result.is_array() ? result : Value::array({result});
    for (const Value& item : list.as_array())
      terminal_.out((item.is_string() ? item.as_string() : escape_json_controls(json::dump(item))) + '\n');
  } else {
    print_document(terminal_, output_, result);
  }
}

void ResultPrinter::add_item(const Value& item) {
  any_ = true;
  if (!is_array()) return print(Value::array({item}));
  // The item as part of an array, without the brackets.
  std::string text = terminal_.info().out_is_terminal
                         ? pretty_json(Value::array({item}))
                         : escape_json_controls(json::dump(Value::array({item})));
  text.pop_back();
  if (text.ends_with('\n')) text.pop_back();
  if (open_++ > 0) text.front() = ',';
  terminal_.out(text);
}

void ResultPrinter::end_items(bool is_whole) {
  if (!is_array()) return;
  if (open_ > 0)
    terminal_.out(terminal_.info().out_is_terminal ? "\n]\n" : "]\n");
  else if (is_whole)
    terminal_.out("[]\n");
  open_ = 0;
}

}  // namespace p2p
