// A text is read through its Index. What the Index declines, which is all that is invalid and a few rare valid texts,
// goes to the slower Reader: it decides, and knows the position of an error.
#include "base/json/json.hpp"

#include <memory>
#include <new>

#include "base/json/json_assembler.hpp"
#include "base/json/json_index.hpp"
#include "base/json/json_reader.hpp"
#include "base/memory/memory_budget.hpp"

namespace p2p::json {
namespace {

// The thread's index while it is not in use. When a callback of `read_members` parses another text, it gets a second
// one.
thread_local std::unique_ptr<Index> spare;

class BorrowedIndex {
 public:
  BorrowedIndex() : index_(spare ? std::move(spare) : std::make_unique<Index>()) {}
  BorrowedIndex(const BorrowedIndex&) = delete;
  BorrowedIndex& operator=(const BorrowedIndex&) = delete;
  ~BorrowedIndex() {
    index_->free_large_buffers();
    spare = std::move(index_);
  }
  Index& operator*() const { return *index_; }
  Index* operator->() const { return index_.get(); }

 private:
  std::unique_ptr<Index> index_;
};

}  // namespace

Result<Value> parse(std::string_view text, const Limits& limits, std::size_t levels) {
  try {
    if (const BorrowedIndex index; index->read(text, limits)) return Assembler(*index).value(levels);
    Reader reader;
    if (auto read = reader.read(text, limits, Reader::Top::whole); !read)
      return fail(std::move(read.error()));
    return reader.take_document();
  } catch (const std::bad_alloc&) {
    return fail(out_of_memory());
  }
}

Result<void> read_members(std::string_view text, Members& members, const Limits& limits) {
  try {
    if (const BorrowedIndex index; index->read(text, limits) && index->is_object()) {
      Assembler(*index).pass_members_to(members);
      return {};
    }
    Reader reader;
    if (auto read = reader.read(text, limits, Reader::Top::members); !read) return read;
    return reader.move_members_to(members);
  } catch (const std::bad_alloc&) {
    return fail(out_of_memory());
  }
}

Result<Value> with_top_built(Value value) {
  const std::string_view text = kept_text(value);
  if (text.empty()) return value;
  return parse(text, no_limits, 1);
}

bool is_over_limit(const Error& error) {
  return error.code() == Errc::parse_error &&
         (error.message().ends_with(" levels") || error.message().ends_with(" values"));
}

}  // namespace p2p::json
