// Shares work items out over all nodes that offer a method:
//
//   auto resized = proxy["images"]["resize"].map(paths);        // a range, or a Stream, also one without an end
//   while (auto one = co_await resized.next())
//     if (!one->success) logger.warning("{} on {}: {}", one->index, one->node_id, one->error->message());
//
// An object has the arguments by name; any other item is the only argument. An item is taken when a node has room for it.
// Results come in the order of the items, or with `.as_they_come()` as soon as each is there.
//
// Nodes that join get items, and those that leave no more. An item that fails is given to other nodes, three in all, if the
// method is idempotent, if the call says `.idempotent()`, or if it has not run.
//
// Errors: those of an item are in its ItemAnswer. `next` throws Error when no node offers the method, and what the range or
// Stream throws.
// Lifetime: belongs to the call that reads it. Destroying it cancels what still runs.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <p2p/service.hpp>

namespace p2p {

/// What became of one work item.
struct ItemAnswer {
  std::size_t index = 0;  ///< of the item
  std::string node_id;
  bool success = false;
  Value result;                ///< also there if it means failure
  std::optional<Error> error;  ///< absent after a success
};

namespace detail {

/// The part of Mapping that does not depend on the type of the items.
class P2P_API SharedWork {
 public:
  SharedWork(BaseService& caller, CallNames&& names, Stream<Value> items, CallOptions options);
  SharedWork(SharedWork&&) noexcept;
  SharedWork& operator=(SharedWork&&) = delete;
  ~SharedWork();

  /// The next result, or nothing at the end.
  [[nodiscard]] Task<std::optional<ItemAnswer>> next();

 protected:
  void set_ordered(bool ordered);
  void set_per_node(std::size_t items);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

template <class T>
Value item_value(T&& item) {
  if constexpr (std::convertible_to<T, Value>)
    return Value(std::forward<T>(item));
  else
    return to_value(std::forward<T>(item));
}

template <class Items>
Stream<Value> values_of(Items items) {
  if constexpr (requires { items.next(); })
    while (auto item = co_await items.next()) co_yield item_value(*std::move(item));
  else
    for (auto&& item : items) co_yield item_value(item);
}

}  // namespace detail

template <class Items>
class [[nodiscard("a Mapping does nothing until next() is co_await'ed")]] Mapping
    : public detail::SharedWork {
 public:
  Mapping(BaseService& caller, detail::CallNames&& names, Items items, detail::CallOptions options)
      : SharedWork(caller, std::move(names), detail::values_of(std::move(items)), options) {}

  [[nodiscard]] Mapping as_they_come() && {
    set_ordered(false);
    return std::move(*this);
  }
  /// How many items a node has at a time, by default 2: more for methods that mostly wait, 1 for long work.
  [[nodiscard]] Mapping per_node(std::size_t items) && {
    set_per_node(items);
    return std::move(*this);
  }
};

}  // namespace p2p
