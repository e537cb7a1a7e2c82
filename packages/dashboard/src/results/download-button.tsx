// The button that saves a table of the report as a CSV file.

/** @param props - `name` is the file's, without its extension; `text` is only called on a click */
export function DownloadButton(props: { name: string; isDisabled: boolean; text: () => string }) {
  const download = () => {
    const link = document.createElement("a");
    link.href = URL.createObjectURL(new Blob([props.text()], { type: "text/csv" }));
    link.download = `${props.name}.csv`;
    link.click();
  };
  return (
    <button type="button" disabled={props.isDisabled} onClick={download}>
      Download CSV
    </button>
  );
}
