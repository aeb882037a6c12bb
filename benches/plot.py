"""Draw the plots of `compare.py` and `overload.py`."""

from collections.abc import Mapping
from pathlib import Path
from statistics import median
from typing import Any

from matplotlib.figure import Figure
from matplotlib.ticker import LogLocator, NullFormatter

# A server's reports from `tessera-bench`, by number of clients.
Runs = Mapping[int, list[dict[str, Any]]]


def plot(servers: Mapping[str, Runs], file: Path) -> None:
    """Draw one curve per server. Points are medians, and bars span the throughput of all rounds."""
    figure = Figure(figsize=(9, 3.8), layout="constrained")
    panels = figure.subplots(1, 2, sharex=True, sharey=True)
    for axes, percentile, title in zip(panels, ("p50", "p99"), ("Median", "99th percentile"), strict=True):
        for name, by_clients in servers.items():
            rounds = [[run["throughput"] for run in runs] for runs in by_clients.values()]
            rates = [median(values) for values in rounds]
            latencies = [median(run["latency_us"][percentile] for run in runs) / 1000 for runs in by_clients.values()]
            (line,) = axes.plot(rates, latencies, marker="o", label=name)
            axes.hlines(latencies, list(map(min, rounds)), list(map(max, rounds)), color=line.get_color(), alpha=0.35)
            for clients, rate, latency in zip(by_clients, rates, latencies, strict=True):
                axes.annotate(str(clients), (rate, latency), xytext=(-4, 5), textcoords="offset points", ha="right", size=8)
        axes.set(title=title, xlabel="Requests per second", yscale="log", xlim=(0, None))
        axes.xaxis.set_major_formatter("{x:,.0f}")
        axes.yaxis.set_major_locator(LogLocator(subs=(1, 2, 5)))
        axes.yaxis.set_major_formatter("{x:g}")
        axes.yaxis.set_minor_formatter(NullFormatter())
        axes.grid(alpha=0.25)
    panels[0].set_ylabel("Latency (ms)")
    panels[1].legend(title="Numbers are clients", loc="lower right")
    figure.savefig(file, dpi=130)


def plot_overload(kinds: Mapping[str, Mapping[int, list[float]]], load: range, file: Path) -> None:
    """Draw a panel per kind of login. Each curve has one load's accepted logins per second, as shares of the capacity."""
    figure = Figure(figsize=(9, 3.2), layout="constrained")
    (panels,) = figure.subplots(1, len(kinds), sharey=True, squeeze=False)
    for axes, (kind, curves) in zip(panels, kinds.items(), strict=True):
        axes.axvspan(load.start, load.stop, color="0.93")
        for multiple, shares in curves.items():
            axes.plot([second + 0.5 for second in range(len(shares))], shares, label=f"{multiple} times")
        axes.set(title=kind, xlabel="Seconds")
        axes.yaxis.set_major_formatter("{x:.0%}")
        axes.grid(alpha=0.25)
    panels[0].set(ylabel="Accepted in time, of the capacity", ylim=(0, None))
    panels[-1].legend(title="Load while shaded", loc="lower center")
    figure.savefig(file, dpi=130)
