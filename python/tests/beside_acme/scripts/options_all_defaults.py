from acme import ParallelMap


def double(value):
    return 2 * value


defaults = dict(
    n_inputs="auto",
    write_worker_results=True,
    cleanup_threshold_days=None,
    output_dir=None,
    result_shape=None,
    result_dtype="float",
    single_file=False,
    write_pickle=False,
    partition="auto",
    n_workers="auto",
    mem_per_worker="auto",
    setup_timeout=60,
    setup_interactive=True,
    stop_client="auto",
    verbose=None,
    dryrun=False,
    logfile=None,
)
with ParallelMap(double, [1, 2], **defaults) as pmap:
    returned = pmap.compute()
