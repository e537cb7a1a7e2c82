"""The locks, queues and memory that calls share with the program (``acme_js/_sharing``)."""
